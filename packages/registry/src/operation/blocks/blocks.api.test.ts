// Bad input, limits, the audit log, and what an account of replication can block.

import { deepEqual, equal, match } from "node:assert/strict";
import { conceal } from "@sampan/oci/model";
import { type Api, admin, check, codeOf } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { allRepositories, findProject, type ProjectName, withSnapshot } from "../../base/index.ts";
import { repository, testImage } from "../../base/meta/testing/meta-world.ts";
import { blockRecords, type Call, createBlockGate, reasonToRefuse } from "../../content/index.ts";
import { pushAt } from "../../delivery/retention/testing/retention-world.ts";
import { readPages } from "../../remote/blocks/pages.store.ts";
import { followers, stopped } from "../../remote/replication/rules/tables.store.ts";

const blocks = "/api/v2.0/system/blocks";
const digestOf = (n: number) => `sha256:${String(n).padStart(64, "0")}` as never;
const block = ({ call }: Api, image: string, reason = "bad") =>
  call(`POST ${blocks}`, { body: { image, reason } });
const refuses = ({ store }: Api, repository: string, n: number) =>
  withSnapshot(
    store,
    async (at) => (await reasonToRefuse(at, repository, { digest: digestOf(n) })) !== null,
  );

function offer(
  api: Api,
  authorization: string,
  numbers: number[],
  { project = "team", foreign, ...more }: Record<string, string> = {},
) {
  const sent = numbers.map((n) => ({
    digest: digestOf(n),
    reason: "x",
    created: 1,
    hops: 0,
    manifests: [],
    foreign: foreign !== undefined,
  }));
  const page = { state: "s", after: "", until: "", only_adds: false, blocks: sent, ...more };
  const body = { project_name: project, origin: "source", page };
  return api.call("PUT /api/v2.0/replication/blocks", { authorization, body });
}

const push = { resource: "repository", action: "push" };

async function addRobot({ call }: Api, name: string, fields = {}): Promise<string> {
  const access = [push, { resource: "artifact", action: "delete" }];
  const permissions = [{ kind: "project", namespace: "team", access, ...fields }];
  const body = { name, level: "system", duration: -1, permissions };
  const { json } = await call("POST /api/v2.0/robots", { body });
  return basic(json.name, json.secret);
}

check("a block needs a reason and an image, and is audited like its undo", async (api) => {
  for (const reason of ["", " \n", "x".repeat(501)])
    match(codeOf(await block(api, digestOf(1), reason)), /^4(00|22)/);
  for (const image of ["", "sha256:12", "app:1", "team/app", "team/app@1", "team/app:\0"])
    equal((await block(api, image)).status, 400, image);
  equal((await block(api, "team/app:1")).status, 404);
  equal((await api.call(`DELETE ${blocks}/${digestOf(1)}`)).status, 404);
  await block(api, `team/app@${digestOf(1)}`, "first");
  await block(api, digestOf(1), "second");
  const { json } = await api.call(`GET ${blocks}`);
  deepEqual(
    [json.length, json[0].image, json[0].reason, json[0].actor],
    [1, "team/app", "second", "admin"],
  );
  deepEqual((await api.call(`DELETE ${blocks}/${digestOf(1)}`)).json, []);
  const log = JSON.stringify(await auditEntries(api, "resource_type=block"));
  match(log, /first.*second.*"delete"/);
});

check("an account blocks only where it may push, and lifts only its own blocks", async (api) => {
  const whole = await addRobot(api, "whole");
  const limited = await addRobot(api, "limited", { repositories: ["web"] });
  equal((await offer(api, whole, [1], { project: "library" })).status, 412);
  equal((await offer(api, whole, [1])).status, 200);
  equal((await offer(api, limited, [2])).status, 200);
  const names = ["team/app", "team/web", "library/web", "team2/web"];
  const refused = (n: number) => Promise.all(names.map((name) => refuses(api, name, n)));
  deepEqual(await refused(1), [true, true, false, false]);
  deepEqual(await refused(2), [false, true, false, false]);
  const passedOn = async (project: string) =>
    (await api.call(`GET /api/v2.0/projects/${project}/blocks`)).json.blocks.length;
  deepEqual([await passedOn("team"), await passedOn("library")], [1, 0]);
  equal((await api.call(`DELETE ${blocks}/${digestOf(1)}`)).status, 412);
  const source = encodeURIComponent("account robot$whole");
  equal((await api.call(`DELETE ${blocks}/${digestOf(1)}?source=${source}`)).status, 200);
  deepEqual(await refused(1), [false, false, false, false]);
});

check("the right to push blocks nothing, unless the project follows the account", async (api) => {
  const robot = await addRobot(api, "ci", { access: [push] });
  match((await offer(api, robot, [1])).text, /may not delete artifacts in project team/);
  equal(await refuses(api, "team/app", 1), false);
  await api.store.transact(async (it) => {
    const project = await findProject(it, "team" as ProjectName);
    followers.put(it, project?.id ?? 0, { ...stopped, account: "robot$ci" });
  });
  equal((await offer(api, robot, [1])).status, 200);
  equal(await refuses(api, "team/app", 1), true);
});

check("a caller gets no digest of an image that it may not read", async (api) => {
  const whole = await addRobot(api, "whole");
  const limited = await addRobot(api, "limited", { repositories: ["web"] });
  await block(api, `team/app@${digestOf(1)}`, "secret");
  await block(api, `library/app@${digestOf(2)}`, "secret");
  await block(api, digestOf(3), "secret");
  await offer(api, whole, [4], { foreign: "yes" });
  /** Lists the blocks 1 to 4: `?` if concealed, and with a star if the reason is there. */
  async function seen(project: string, authorization: string | null): Promise<string> {
    const { json } = await api.call(`GET /api/v2.0/projects/${project}/blocks`, { authorization });
    const sent: { digest: string; reason: string }[] = json.blocks;
    const shown = [1, 2, 3, 4].flatMap((n) =>
      sent
        .filter(({ digest }) => conceal(digest as never) === conceal(digestOf(n)))
        .map((it) => (it.digest === digestOf(n) ? n : "?") + (it.reason === "secret" ? "*" : "")),
    );
    return shown.join(" ");
  }
  equal(await seen("library", null), "? 2* ?");
  equal(await seen("team", whole), "1* ? ? ?");
  equal(await seen("team", limited), "? ? ? ?");
  equal(await seen("team", admin), "1* 2 3 4");
  // Blocking again adds a repository, and takes the block from no replica.
  for (const n of [1, 3]) await block(api, `team/web@${digestOf(n)}`, "secret");
  await block(api, digestOf(2), "secret");
  deepEqual([await seen("team", limited), await seen("library", null)], ["1* ? 3* ?", "? 2* ?"]);
  for (let n = 0; n < 101; n++) await block(api, `team/app-${n}@${digestOf(1)}`, "secret");
  deepEqual([await seen("team", limited), await seen("library", null)], ["1* ? 3* ?", "? 2* ?"]);
});

check("a concealed block refuses its image, and stays concealed when passed on", async (api) => {
  const robot = await addRobot(api, "source");
  const [digest, manifests] = [conceal(digestOf(1)), [conceal(digestOf(2))]];
  const sent = [{ digest, manifests, reason: "x", created: 1, hops: 0, foreign: true }];
  await offer(api, robot, [], { blocks: sent as never });
  const refused = (name: string) => Promise.all([1, 2, 3].map((n) => refuses(api, name, n)));
  deepEqual(await refused("team/app"), [true, true, false]);
  deepEqual(await refused("library/app"), [false, false, false]);
  const { json } = await api.call("GET /api/v2.0/projects/team/blocks", { authorization: robot });
  deepEqual([json.blocks[0].digest, json.blocks[0].manifests], [digest, manifests]);
});

check("a replica conceals a received block from a limited account", async (api) => {
  const whole = await addRobot(api, "whole");
  const limited = await addRobot(api, "limited", { repositories: ["web"] });
  await offer(api, whole, [1]);
  const seen = async (authorization: string) =>
    (await api.call("GET /api/v2.0/projects/team/blocks", { authorization })).json.blocks[0].digest;
  deepEqual([await seen(whole), await seen(limited)], [digestOf(1), conceal(digestOf(1))]);
});

check("a limited account's concealed block reveals only its own images", async (api) => {
  const limited = await addRobot(api, "limited", { repositories: ["web"] });
  const [web, secret] = [testImage("web"), testImage("secret")];
  for (const [name, image] of [
    ["team/web", web],
    ["team/secret", secret],
  ] as const)
    await pushAt(api.store, image, { repository: repository(name), tags: ["1"], nowMs: 1 });
  const sent = [web, secret].map(({ digest }) => ({
    digest: conceal(digest),
    manifests: [],
    reason: "x",
    created: 1,
    hops: 0,
  }));
  equal((await offer(api, limited, [], { blocks: sent as never })).status, 200);
  const listed: { manifests: string[] }[] = (await api.call(`GET ${blocks}`)).json;
  deepEqual(
    listed.flatMap(({ manifests }) => manifests),
    [web.digest],
  );
  const { json } = await api.call("GET /api/v2.0/projects/team/blocks", { authorization: limited });
  deepEqual(json.blocks, []);
});

check("an undone block does not come back concealed", async (api) => {
  const created = Date.parse((await block(api, digestOf(1))).json.creation_time);
  await api.call(`DELETE ${blocks}/${digestOf(1)}`);
  const sent = [{ digest: conceal(digestOf(1)), manifests: [], reason: "x", created, hops: 1 }];
  equal((await offer(api, admin, [], { blocks: sent as never })).status, 200);
  equal(await refuses(api, "team/app", 1), false);
});

check("a sender restores or lifts its damaged records", async (api) => {
  const robot = await addRobot(api, "source");
  await offer(api, robot, [1, 2]);
  for (const n of [1, 2]) {
    const key = blockRecords.key({ source: "account robot$source", digest: digestOf(n) });
    await api.store.transact(async (it) => it.put(key, Buffer.from('{"v":1,"i')));
  }
  await offer(api, robot, [1]);
  const { json } = await api.call(`GET ${blocks}`);
  deepEqual([json.length, json[0].reason, await refuses(api, "team/app", 1)], [1, "x", true]);
});

check("a source fills only its share of the list and of the audit log", async (api) => {
  const robot = await addRobot(api, "source");
  const offerFrom = (from: number) =>
    offer(
      api,
      robot,
      Array.from({ length: 200 }, (_, at) => from + at + 1),
      {
        after: digestOf(from),
        until: digestOf(from + 200),
      },
    );
  for (let from = 0; from < 1_000; from += 200) equal((await offerFrom(from)).status, 200);
  match((await offerFrom(1_000)).text, /share of account robot\$source is full, with 1000 blocks/);
  equal((await offer(api, await addRobot(api, "other"), [4_000])).status, 200);
  equal(await refuses(api, "team/app", 4_000), true);
  equal((await block(api, digestOf(5_000))).status, 201);
  const view = { project: "team", repositories: allRepositories, hasForeign: false };
  const pages = await withSnapshot(api.store, (reader) => readPages(reader, view));
  deepEqual(
    pages.map((page) => page.blocks.length),
    [200, 200, 200, 200, 200, 2],
  );
  equal((await offer(api, robot, [])).status, 200);
  equal((await api.call(`GET ${blocks}`)).json.length, 2);
  const log = await auditEntries(api, "resource_type=block");
  equal(log.length, 202);
  match(
    JSON.stringify(log),
    /further changes by account robot\$source in this hour are not logged/,
  );
});

check(
  "only an administrator examines a blocked image, and a fresh list costs no read",
  async (api) => {
    await block(api, digestOf(1));
    const gate = createBlockGate(api.env, api);
    await gate.refresh();
    equal(gate.refresh(), null);
    const request = { method: "GET", headers: { "sampan-examine": "true" } };
    for (const isAdmin of [true, false]) {
      const identity = { type: "user", name: "ann", id: 9, admin: isAdmin };
      const call = { request, identity, repository: "team/app" } as unknown as Call;
      equal((await gate.check({}, call, { digest: digestOf(1) })) === null, isAdmin);
    }
  },
);
