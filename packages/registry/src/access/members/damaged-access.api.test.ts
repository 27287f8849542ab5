// Damage to the records that decide access: the other objects keep working, and a repair opens nothing.

import { deepEqual, equal, ok } from "node:assert/strict";
import type { AddressInfo } from "node:net";
import { trustedTime } from "@sampan/env";
import type { Key } from "@sampan/kv/txn";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import {
  findEffectiveProject,
  policyDefaults,
  policyMinimums,
} from "../../base/settings/policies/policy.store.ts";
import { projectRecords } from "../../base/settings/projects/tables.store.ts";
import { defaultConfiguration } from "../../base/settings/system/configuration.core.ts";
import {
  allowsAnonymous,
  readConfiguration,
} from "../../base/settings/system/configuration.store.ts";
import { baseItems, extraItems } from "../../base/settings/system/tables.store.ts";
import {
  remoteRegistries,
  remoteRegistryNames,
} from "../../remote/registries/remote-registries.store.ts";
import { targetOf } from "../../remote/registries/target.ts";
import { type Api, admin, check } from "../api/testing/api-world.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { revalidateMs } from "../auth/verification/credential-cache.ts";
import { withoutOtherIssuers } from "../groups/group-issuers.store.ts";
import { groupRecords } from "../groups/group-records.store.ts";
import { ensureGroups } from "../groups/groups.store.ts";
import { accessTokens } from "../logins/access-tokens.store.ts";
import { createSession, sessionRecords } from "../logins/sessions.store.ts";
import { roleRecords } from "../roles/role-records.store.ts";
import { membershipKeys } from "./tables.store.ts";

const team = "team" as ProjectName;
const members = "projects/team/members";

function clientOf({ call }: Api, authorization = admin) {
  return async (status: number, what: string, body?: object) => {
    const answer = await call(what.replace(" ", " /api/v2.0/"), { body, authorization });
    equal(answer.status, status, `${what}: ${answer.text}`);
    return answer.json;
  };
}

const namesIn = (list: readonly { name: string }[]) => list.map(({ name }) => name);

async function damage(api: Api, key: Key): Promise<void> {
  await api.store.transact(async (transaction) => transaction.put(key, Buffer.from('{"v":1,"i')));
  await api.pass(revalidateMs);
}

async function repair(api: Api, key: Key): Promise<void> {
  const body = { key: Buffer.from(key).toString("base64url") };
  equal((await clientOf(api)(200, "POST system/store/repair-record", body)).outcome, "replaced");
  await api.pass(revalidateMs);
}

check(
  "a damaged role grants nothing, and can be edited and deleted after its repair",
  async (api) => {
    const ask = clientOf(api);
    const ann = await api.addUser("ann");
    const asAnn = clientOf(api, ann.authorization);
    const permissions = ["repository:list"];
    const { id } = await ask(201, "POST roles", { name: "lister", permissions });
    await ask(201, `POST ${members}`, { role_id: id, member_user: { username: "ann" } });
    await asAnn(200, "GET projects/team/repositories");

    await damage(api, roleRecords.key(id));
    await ask(201, "POST roles", { name: "another", permissions });
    deepEqual(namesIn(await ask(200, "GET roles")).slice(5), ["another"]);
    await ask(200, `GET ${members}`);
    await asAnn(403, "GET projects/team/repositories");
    deepEqual(namesIn(await asAnn(200, "GET projects")), ["library"]);

    await repair(api, roleRecords.key(id));
    await asAnn(403, "GET projects/team/repositories");
    await ask(200, `PUT roles/${id}`, { name: "lister", permissions });
    await api.pass(revalidateMs);
    await asAnn(200, "GET projects/team/repositories");
    await ask(200, `DELETE ${members}/${ann.id}`);
    await ask(200, `DELETE roles/${id}`);
  },
);

check("a robot cannot set the password of a user with a damaged role", async (api) => {
  const ask = clientOf(api);
  const ann = await api.addUser("ann");
  const { id } = await ask(201, "POST roles", { name: "lister", permissions: ["repository:list"] });
  await ask(201, `POST ${members}`, { role_id: id, member_user: { username: "ann" } });
  const access = [{ resource: "user", action: "update" }];
  const permissions = [{ kind: "system", namespace: "/", access }];
  const robot = await ask(201, "POST robots", { name: "accounts", level: "system", permissions });
  await damage(api, roleRecords.key(id));
  const asRobot = clientOf(api, basic(robot.name, robot.secret));
  const refusal = await asRobot(403, `PUT users/${ann.id}/password`, {
    new_password: "Another-123",
  });
  ok(refusal.errors[0].message.includes("this user has permissions"));
});

check(
  "a damaged endpoint is left out, and can be edited and deleted after its repair",
  async (api) => {
    const ask = clientOf(api);
    const url = `http://127.0.0.1:${(api.server.address() as AddressInfo).port}`;
    const endpoint = { type: "harbor", url, force: true };
    for (const name of ["eu", "us"]) await ask(201, "POST registries", { name, ...endpoint });
    const [{ id }] = await ask(200, "GET registries");

    await damage(api, remoteRegistries.key(id));
    deepEqual(namesIn(await ask(200, "GET registries")), ["us"]);
    await repair(api, remoteRegistries.key(id));
    const repaired = await withSnapshot(api.store, (reader) => remoteRegistries.get(reader, id));
    ok(repaired !== null);
    equal(await targetOf(api.store, repaired), null, "no request may be sent to it");

    await damage(api, remoteRegistryNames.key("eu"));
    await repair(api, remoteRegistryNames.key("eu"));
    await ask(409, "POST registries", { name: "eu", ...endpoint });
    await ask(200, `PUT registries/${id}`, { url, force: true });
    await ask(200, `DELETE registries/${id}`);
    await ask(201, "POST registries", { name: "eu", ...endpoint });
  },
);

check("a repaired group counts for no login, and its deletion frees its name", async (api) => {
  const ask = clientOf(api);
  const by = { actor: "ann", nowMs: 0 };
  const logIn = async () => {
    const ids = await ensureGroups(api.store, [{ type: "oidc", name: "admins" }], by);
    ok(ids.ok);
    const settings = { ...defaultConfiguration, oidc_admin_group: "admins" };
    const reported = { groupIds: ids.value, admin: true };
    return withSnapshot(api.store, (reader) =>
      withoutOtherIssuers(reader, reported, settings, { type: "oidc", directory: [] }),
    );
  };
  deepEqual(await logIn(), { groupIds: [1], admin: true });
  await ask(201, `POST ${members}`, { role_id: 2, member_group: { id: 1 } });

  await damage(api, groupRecords.key(1));
  deepEqual(await ask(200, "GET usergroups"), []);
  await ask(200, `GET ${members}`);
  await repair(api, groupRecords.key(1));
  deepEqual(await logIn(), { groupIds: [], admin: false });
  await ask(200, "DELETE usergroups/1");
  deepEqual(await logIn(), { groupIds: [2], admin: true });
});

check("one record of a membership restores the other, with its limit", async (api) => {
  const ask = clientOf(api);
  const { id } = await api.addUser("ann");
  const member = { role_id: 2, member_user: { username: "ann" }, repositories: ["web/**"] };
  await ask(201, `POST ${members}`, member);
  const before = await ask(200, `GET ${members}/${id}`);
  for (const key of membershipKeys({ project: team, kind: "user", id })) {
    await damage(api, key);
    await repair(api, key);
  }
  deepEqual(await ask(200, `GET ${members}/${id}`), before);
});

check("repaired settings and minimums are strict", async (api) => {
  const ask = clientOf(api);
  for (const each of [extraItems, baseItems, policyMinimums]) {
    await damage(api, each.key(null));
    equal((await api.call("GET /api/v2.0/projects/library", { authorization: null })).status, 401);
    await repair(api, each.key(null));
  }
  await withSnapshot(api.store, async (reader) => {
    equal((await readConfiguration(reader)).read_only, true);
    equal(await allowsAnonymous(reader), false);
    equal((await findEffectiveProject(reader, team))?.minimum?.metadata["prevent_vul"], "true");
  });
  await ask(200, "PUT configurations", { read_only: false });
  const minimums = await ask(200, "GET system/policies/minimums");
  deepEqual([minimums.immutable_rules.length, minimums.retention_rules.length], [1, 1]);
  await ask(200, "PUT system/policies/minimums", minimums);
});

check(
  "repaired pull policies are strict about kernel headers, coverage and allowlists",
  async (api) => {
    for (const key of [
      projectRecords.key(team),
      policyDefaults.key(null),
      policyMinimums.key(null),
    ]) {
      await damage(api, key);
      await repair(api, key);
    }
    const records = await withSnapshot(api.store, (at) =>
      Promise.all([
        projectRecords.get(at, team),
        policyDefaults.get(at, null),
        policyMinimums.get(at, null),
      ]),
    );
    const keys = [
      "prevent_vul_kernel_headers",
      "prevent_vul_strict_coverage",
      "reuse_sys_cve_allowlist",
    ];
    deepEqual(
      records.map((record) => keys.map((key) => record?.metadata[key])),
      [
        ["true", "true", "false"],
        ["true", "true", "false"],
        ["true", "true", undefined],
      ],
    );
  },
);

check("a damaged session or token does not prevent a new one", async (api) => {
  const ask = clientOf(api);
  await damage(api, accessTokens.key({ userId: 1, id: 1_000 }));
  await ask(201, "POST users/current/tokens", { name: "laptop" });
  deepEqual(namesIn(await ask(200, "GET users/1/tokens")), ["laptop"]);

  await damage(api, sessionRecords.key("other"));
  const time = trustedTime(api.env.clock);
  const session = { userId: 1, stamp: "", createdMs: 0, usedMs: 0 };
  ok(
    (await createSession(api.store, { name: "own", session, user: "admin", idleMsMax: 1, time }))
      .ok,
  );
});
