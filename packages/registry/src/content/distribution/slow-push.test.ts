// A change that is made while a manifest's body arrives applies to that push.

import assert from "node:assert/strict";
import { mock } from "node:test";
import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Auth, createAuth } from "../../access/auth/auth.ts";
import { userIdentity } from "../../access/auth/verification/revalidation.ts";
import { addMember, removeMember } from "../../access/members/members.store.ts";
import { createUser } from "../../access/users/users.store.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { parseScopes } from "../../base/core/scope.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { ociIndex, worldTest } from "./testing/registry-world.ts";

const by = { actor: "admin", nowMs: 0 };
const project = "library" as ProjectName;
const changes = [
  {
    name: "read-only mode began",
    apply: (store: Store) => changeConfiguration(store, { change: { read_only: true }, ...by }),
    refusal: /^403 .*read-only mode/,
  },
  {
    name: "its user left the project",
    apply: (store: Store, userId: number) => removeMember(store, { project, userId, ...by }),
    refusal: /^401 /,
  },
];

for (const { name, apply, refusal } of changes) {
  let auth: Auth;
  const open = (env: Env, store: Store) => (auth = createAuth(env, { store }, { mode: "token" }));
  worldTest(`a manifest is refused after ${name}`, { createAuth: open }, async (world) => {
    const profile = { name: "ann", email: "", realName: "", comment: "", admin: false };
    const ann = await createUser(world.store, { ...profile, passwordHash: "none", ...by });
    assert.ok(ann.ok);
    await addMember(world.store, { project, userId: ann.value.id, role: "developer", ...by });
    const scopes = parseScopes(["repository:library/app:pull,push"]);
    const issued = await auth.issueToken(userIdentity(ann.value), scopes);
    assert.ok(issued.ok);

    const { check } = auth;
    const checkThenChange: Auth["check"] = async (caller, need) => {
      const checked = await check(caller, need);
      assert.ok(checked.ok && (await apply(world.store, ann.value.id)).ok);
      auth.revalidate();
      return checked;
    };
    mock.method(auth, "check", checkThenChange, { times: 1 });
    const path = "/v2/library/app/manifests/v1";
    const headers = { authorization: `Bearer ${issued.value.token}`, "content-type": ociIndex };
    const body = JSON.stringify({ schemaVersion: 2, mediaType: ociIndex, manifests: [] });
    const answer = await world.send("PUT", path, { headers, body });
    assert.match(`${answer.status} ${answer.body}`, refusal);
    await world.expect(404, "GET", path, { headers });
  });
}
