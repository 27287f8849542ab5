// Creates a record of every editable kind.

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { ApiProject } from "@sampan/registry/schema";
import type { Demo } from "../demo/demo.ts";
import { buildDemoImage } from "../demo/images.ts";
import { password } from "../demo/site.ts";

export const project = "contested";
export const at = `/projects/${project}`;

const selector = (decoration: string, pattern: string) => [
  { kind: "doublestar", decoration, pattern },
];

export const selectors = (tags: string, repositories = "**") => ({
  tag_selectors: selector("matches", tags),
  scope_selectors: { repository: selector("repoMatches", repositories) },
});

export const keep = (count: number, tags = "**") => ({
  action: "retain",
  template: "latestPushedK",
  params: { latestPushedK: count },
  ...selectors(tags),
});

export const grant = (...actions: string[]) => [
  {
    kind: "project",
    namespace: project,
    access: actions.map((action) => ({ resource: "repository", action })),
  },
];

export const identity = (branch: string) => ({
  issuer: "https://127.0.0.1:1/ci",
  audience: "registry",
  claims: { sub: branch },
});

export const signer = () => ({
  name: "release",
  type: "key",
  public_key: generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({
    type: "spki",
    format: "pem",
  }),
});

const adapterMetadata = JSON.stringify({
  scanner: { name: "sample", vendor: "sample", version: "1" },
  capabilities: [
    {
      consumes_mime_types: ["application/vnd.docker.distribution.manifest.v2+json"],
      produces_mime_types: ["application/vnd.security.vulnerability.report; version=1.1"],
    },
  ],
});

/** Returns the records' paths in the API. Disposing of the result stops the scanner's adapter. */
export async function createRecords({ site, secondSite, webhookTarget }: Demo) {
  const adapter = createServer((_, response) => response.end(adapterMetadata)).unref();
  await once(adapter.listen(0, "127.0.0.1"), "listening");
  const adapterUrl = `http://127.0.0.1:${(adapter.address() as AddressInfo).port}`;
  const create = async (path: string, body: object) => `${path}/${await site.create(path, body)}`;
  const push = (repository: string, version: string) =>
    site.registry.push(
      repository,
      buildDemoImage({ name: repository, version, runtime: "base" }),
      version,
    );

  const id = await site.create("/projects", { project_name: project });
  for (const version of ["1", "2", "3"]) await push(`${project}/app`, version);
  const registryId = await site.create("/registries", {
    name: project,
    type: "harbor",
    url: secondSite.url,
    credential: { type: "basic", access_key: "admin", access_secret: password },
  });
  await site.create("/projects", { project_name: `${project}-cache`, registry_id: registryId });
  await site.create("/projects", { project_name: `${project}-all`, virtual_members: [project] });
  const instance = { name: project, vendor: "kraken", endpoint: adapterUrl, enabled: true };
  await site.api.send("POST", "/p2p/preheat/instances", {
    ...instance,
    auth_mode: "BASIC",
    auth_info: { username: "ann", password },
  });
  const provider = await site.api.read<{ id: number }>(`/p2p/preheat/instances/${project}`);
  await site.api.send("POST", `${at}/preheat/policies`, {
    name: "warm",
    provider_id: provider.id,
    filters: "[]",
    trigger: '{"type":"manual"}',
  });
  await site.api.send("POST", `${at}/signers`, signer());
  await site.api.send("POST", "/scanners", { name: project, url: adapterUrl });
  const scanners = await site.api.read<{ name: string; uuid: string }[]>("/scanners");
  const hook = {
    name: "notify",
    enabled: false,
    event_types: ["SCANNING_FAILED"],
    targets: [{ type: "http", address: `${webhookTarget.url}/up` }],
  };
  const robot = await create("/robots", {
    name: "ci",
    level: "project",
    duration: -1,
    permissions: grant("pull", "push"),
  });
  await site.api.send("PUT", `${robot}/workload-identities/ci`, identity("main"));
  await site.api.send("POST", "/retentions", {
    scope: { level: "project", ref: id },
    rules: [keep(5)],
  });
  const { metadata } = await site.api.read<ApiProject>(at);
  return {
    push,
    robot,
    quota: `/quotas/${id}`,
    registry: `/registries/${registryId}`,
    retention: `/retentions/${metadata["retention_id"]}`,
    scanner: scanners.find(({ name }) => name === project)?.uuid,
    webhook: await create(`${at}/webhook/policies`, hook),
    systemWebhook: await create("/system/webhook/policies", {
      ...hook,
      name: project,
      event_types: ["BACKUP_FAILED"],
    }),
    replication: await create("/replication/policies", {
      name: project,
      enabled: true,
      dest_registry: { id: registryId },
      filters: [{ type: "name", value: `${project}/none` }],
    }),
    immutable: await create(`${at}/immutabletagrules`, selectors("stable")),
    label: await create("/labels", { name: "approved", scope: "p", project_id: id }),
    user: await create("/users", {
      username: project,
      password,
      realname: "Kim",
      email: "kim@example.com",
    }),
    member: await create(`${at}/members`, { role_id: 2, member_user: { username: project } }),
    role: await create("/roles", { name: project, permissions: ["robot:list"] }),
    group: await create("/usergroups", { group_name: project, group_type: 3 }),
    [Symbol.dispose]: () => adapter.close().closeAllConnections(),
  };
}

export type Records = Awaited<ReturnType<typeof createRecords>> & { readonly self: string };
