// Bad input, limits, the audit log, and what an account of replication can block.

import { deepEqual, equal, match } from "node:assert/strict";
import { type Api, check, codeOf } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { withSnapshot } from "../../base/index.ts";
import { blocksMax } from "../../content/blocks/tables.store.ts";
import { type Call, createBlockGate, reasonToRefuse } from "../../content/index.ts";
import { readPages } from "../../remote/blocks/pages.store.ts";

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
  { project = "team", ...more }: Record<string, string> = {},
) {
  const sent = numbers.map((n) => ({
    digest: digestOf(n),
    reason: "x",
    created: 1,
    hops: 0,
    manifests: [],
  }));
  const page = { state: "s", after: "", until: "", only_adds: false, blocks: sent, ...more };
  const body = { project_name: project, origin: "source", page };
  return api.call("PUT /api/v2.0/replication/blocks", { authorization, body });
}

async function addRobot({ call }: Api, name: string, limit = {}): Promise<string> {
  const access = [{ resource: "repository", action: "push" }];
  const permissions = [{ kind: "project", namespace: "team", access, ...limit }];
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

check("a list travels in pages, and a full one keeps room for own blocks", async (api) => {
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
  for (let from = 0; from < blocksMax / 2; from += 200) equal((await offerFrom(from)).status, 200);
  match((await offerFrom(blocksMax / 2)).text, /has 1000 blocks from other registries/);
  equal((await block(api, digestOf(5_000))).status, 201);
  const pages = await withSnapshot(api.store, (reader) => readPages(reader, "team"));
  deepEqual(
    pages.map((page) => page.blocks.length),
    [200, 200, 200, 200, 200, 1],
  );
  equal((await offer(api, robot, [])).status, 200);
  equal((await api.call(`GET ${blocks}`)).json.length, 1);
});

check(
  "only an administrator examines a blocked image, and a fresh list costs no read",
  async (api) => {
    await block(api, digestOf(1));
    const gate = createBlockGate(api.env, api);
    await gate.refresh();
    equal(gate.refresh(), null);
    const request = { method: "GET", headers: { "sampan-examine": "true" } };
    for (const admin of [true, false]) {
      const identity = { type: "user", name: "ann", id: 9, admin };
      const call = { request, identity, repository: "team/app" } as unknown as Call;
      equal((await gate.check({}, call, { digest: digestOf(1) })) === null, admin);
    }
  },
);
