// Removing, emptying or renaming a rule allows nothing that the rule denied.

import { equal } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { test } from "node:test";
import { artifactRoute } from "@sampan/registry/api";
import { createServerClient } from "../admin/client/server-client.ts";
import { pushImage, startAdminSession } from "../testing/admin-session.ts";
import { startEndpoint } from "../testing/endpoint.ts";
import { password } from "../testing/running-server.ts";

test("a change that would widen a rule is refused, or leaves the rule as it was", async (context) => {
  const { sampan, url } = await startAdminSession(context);
  const server = createServerClient(url, { user: "admin", password });
  await sampan("apply -f -", /applied/, {
    input: `users: [{name: ann, email: ann@example.com}]
roles: [{name: puller, permissions: [repository:pull]}]
labels: [{name: internal}]
registries: [{name: partner, url: "http://${await startEndpoint(context)}"}]
replication: [{name: out, to: partner, exclude_labels: [internal]}]
projects:
  - name: shop
    members: [{user: ann, role: puller, repositories: [web]}]
    robots: [{name: ci, permissions: [repository:pull], repositories: [web]}]`,
  });
  await pushImage(url, "shop/web", "v1");
  const params = { project: "shop", repository: "web", reference: "v1", label: 1, robot: 1 };
  await server.demand(`POST ${artifactRoute}/labels`, { params, body: { id: 1 } });
  const members = await server.demand("GET /projects/:project/members", { params });
  const { id, role_id } = members.body[0] ?? {};
  const member = `/projects/shop/members/${id}`;
  const { body: robot } = await server.demand("GET /robots/:robot", { params });
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "shop", access }];
  const before = await sampan("export");
  for (const [name, status, method, path, body] of [
    ["member's limit omitted", 200, "PUT", member, { role_id }],
    ["member's pattern emptied", 400, "PUT", member, { role_id, repositories: [""] }],
    ["robot's limit omitted", 200, "PUT", "/robots/1", { ...robot, permissions }],
    ["role in use deleted", 412, "DELETE", `/roles/${role_id}`, undefined],
    ["excluded label renamed", 400, "PUT", "/labels/1", { name: "other", scope: "g" }],
    ["excluded label deleted", 400, "DELETE", "/labels/1", undefined],
  ] as const) {
    equal((await server.send(method, `/api/v2.0${path}`, body)).status, status, name);
  }
  equal(await sampan("export"), before);
  await server.demand(`DELETE ${artifactRoute}/labels/:label`, { params });
  await server.demand("DELETE /labels/:label", { params });
});

test("a pruned last signer stays withdrawn, also in an export", async (context) => {
  const { sampan } = await startAdminSession(context);
  const key = generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" });
  const apply = (fields: object, expected: RegExp) => {
    const project = { name: "library", metadata: { enable_content_trust_cosign: true }, ...fields };
    return sampan("apply -f - --prune --yes", expected, {
      input: JSON.stringify({ projects: [project] }),
    });
  };
  await apply({ signers: [{ name: "ci", public_key: key }] }, /applied/);
  await apply({}, /applied/);
  await apply({}, /^no changes/);
  await apply({ withdrawn_trust: [] }, /^no changes/);
  const input = await sampan("export");
  await sampan("trust reset --project library", /^reset/);
  await sampan("apply -f -", /applied/, { input });
  await sampan("export", /withdrawn_trust:\W+cosign/);
});
