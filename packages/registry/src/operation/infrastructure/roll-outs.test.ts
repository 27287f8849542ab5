// The roll-out routes of a whole registry: what each caller sees, and how supernodes are merged.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import test, { type TestContext } from "node:test";
import { admin } from "../../access/api/testing/api-world.ts";
import {
  type MatrixWorld,
  makeLimitedUser,
  makeRobot,
  withRegistry,
} from "../../access/api/testing/matrix-world.ts";
import { testImage } from "../../base/meta/testing/meta-world.ts";
import type { ApiRollOut, ApiRollOutNode } from "../../base/schema/index.ts";
import type { RollOutSource } from "./roll-out-source.ts";
import type { Infrastructure } from "./sources.ts";

const own = "registry.example";
const future = "2999-01-01T00:00:00.000Z";
const past = "1969-01-01T00:00:00.000Z";
const node: ApiRollOutNode = { id: "1f", name: "secret-host", connected: true, state: "done" };
const progress = { start_time: future, step_seconds: 1, done: [], pulling: [], failed: [] };
const detailOf = (listed: ApiRollOut) => ({
  ...listed,
  progress,
  slowest: [node],
  median_seconds: 1,
});

function rollOut(id: string, repository: string, changes: Partial<ApiRollOut> = {}): ApiRollOut {
  return {
    id,
    registry: own,
    repository,
    tag: "v2",
    digest: "sha256:index",
    manifests: [`sha256:${id}`],
    size: 100,
    start_time: future,
    update_time: future,
    counts: { done: 1, pulling: 0, failed: 0, not_pulled: 0, not_reporting: 0 },
    connected_nodes: 1,
    bytes: { from_peers: 0, from_supernode: 0, from_origin: 0, direct: 0 },
    ...changes,
  };
}

function sourcesOf(rollOuts: readonly ApiRollOut[], urls: readonly string[] = []): Infrastructure {
  const source: RollOutSource = {
    list: () => rollOuts,
    find: (id) => rollOuts.map(detailOf).find((each) => each.id === id) ?? null,
    nodes: () => ({ total: 1, nodes: [node] }),
  };
  return {
    p2p: { status: () => ({}), nodes: () => [], downloads: () => [] },
    kv: { read: async () => ({ status: {}, stores: [] }) },
    rollOuts: source,
    isOwnName: (name) => name === own,
    remoteSupernodes: { urls, readToken: async () => "token" },
  };
}

async function get(world: MatrixWorld, path: string, login: string | null = admin) {
  const answer = await world.send(
    { method: "GET", path: `/api/v2.0/p2p${path}`, body: null },
    login,
  );
  return { ...answer, json: JSON.parse(answer.text) };
}

const mixed = [
  rollOut("app", "team/app"),
  rollOut("foreign", "team/app", { registry: "other.example" }),
  rollOut("former", "team/app", { start_time: past }),
  rollOut("gone", "gone/app"),
  rollOut("hidden", "team/hidden"),
  rollOut("plain", "team"),
  rollOut("public", "library/app"),
];

test("a caller sees only the roll-outs of this registry's repositories that it may read", () =>
  withRegistry(async (world) => {
    const callers = [
      [admin, "app foreign gone hidden plain public former"],
      [(await world.addUser("outsider")).authorization, "public"],
      [(await world.addUser("guest", "guest")).authorization, "app hidden public"],
      [await makeLimitedUser(world, ["app"]), "app public"],
      [await makeRobot(world, ["repository:pull"], ["app"]), "app public"],
      [await makeRobot(world, ["label:list"]), "public"],
    ] as const;
    const unknown = await get(world, "/roll-outs/unknown");
    equal(unknown.status, 404);
    for (const [login, expected] of callers) {
      const ids = expected.split(" ");
      const list = await get(world, "/roll-outs", login);
      equal(list.json.map(({ id }: ApiRollOut) => id).join(" "), expected);
      const last = await get(world, `/roll-outs?page_size=1&page=${ids.length}`, login);
      equal(last.headers.get("x-total-count"), String(ids.length));
      ok(!last.headers.get("link")?.includes("next"));
      const searched = await get(world, "/roll-outs?search=HID", login);
      equal(searched.headers.get("x-total-count"), ids.includes("hidden") ? "1" : "0");
      for (const { id } of mixed.filter((each) => !ids.includes(each.id))) {
        equal((await get(world, `/roll-outs/${id}`, login)).text, unknown.text);
        equal((await get(world, `/roll-outs/${id}/nodes?state=done`, login)).text, unknown.text);
      }
    }
    equal((await get(world, "/roll-outs?repository=library/app", null)).status, 401);
    equal((await get(world, "/roll-outs?digest=sha256:index")).json.length, mixed.length);
    deepEqual((await get(world, "/roll-outs?digest=sha256:app")).json, [mixed[0]]);
  }, sourcesOf(mixed)));

test("a roll-out that is older than its project is shown only if the project has that image", () => {
  const { digest } = testImage("one");
  const older = ["v1", "v2"].map((tag) =>
    rollOut(tag, "team/app", { tag, digest, start_time: past }),
  );
  return withRegistry(async (world) => {
    const guest = (await world.addUser("guest", "guest")).authorization;
    deepEqual((await get(world, "/roll-outs", guest)).json, [older[0]]);
  }, sourcesOf(older));
});

test("the names of nodes need the permission to push, and idle nodes are for administrators", () =>
  withRegistry(async (world) => {
    const developer = (await world.addUser("developer", "developer")).authorization;
    const cases = [
      [admin, "app", "all 200 200 200"],
      [developer, "app", "pulled 200 403 403"],
      [await makeRobot(world, ["repository:push"], ["app"]), "app", "pulled 200 403 403"],
      [developer, "public", "none 403 403 403"],
      [(await world.addUser("guest", "guest")).authorization, "app", "none 403 403 403"],
    ] as const;
    for (const [login, id, expected] of cases) {
      const detail = await get(world, `/roll-outs/${id}`, login);
      const results = [detail.json.visible_nodes];
      for (const query of ["state=done", "state=not-pulled", ""]) {
        results.push((await get(world, `/roll-outs/${id}/nodes?${query}`, login)).status);
      }
      equal(results.join(" "), expected);
      equal(detail.text.includes(node.name), !expected.startsWith("none"));
    }
  }, sourcesOf(mixed)));

/** Starts a job port. `respond` returns the status and the body. */
async function serve(
  context: TestContext,
  respond: (path: string) => readonly [number, unknown],
): Promise<string> {
  const server = createServer(({ url = "" }, response) => {
    const answer = respond(url);
    response.writeHead(answer[0]).end(JSON.stringify(answer[1]));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("supernodes are merged, and those that cannot be read are named to administrators", async (context) => {
  const bytes = (from_origin: number, direct = 0) => ({
    from_peers: 0,
    from_supernode: 0,
    from_origin,
    direct,
  });
  const counts = { done: 0, pulling: 0, failed: 0, not_pulled: 1, not_reporting: 0 };
  const owned = rollOut("app", "team/app", { bytes: bytes(70, 10) });
  const owner = await serve(context, (path) => {
    if (path === "/roll-outs") return [200, [owned]];
    if (path === "/roll-outs/app") return [200, detailOf(owned)];
    return [200, { total: 41, nodes: [{ ...node, name: path }] }];
  });
  const urls = [
    owner,
    `${owner}/`,
    await serve(context, () => [401, {}]),
    await serve(context, () => [200, [{ id: 1 }]]),
  ];
  const sources = sourcesOf([rollOut("app", "team/app", { counts, bytes: bytes(30) })], urls);
  await withRegistry(async (world) => {
    const states = async (login: string) => (await get(world, "/roll-out-supernodes", login)).json;
    const expected = ["up", "up", "up", "refused", "down"];
    const named = await states(admin);
    deepEqual(
      named.map(({ state }: { state: string }) => state),
      expected,
    );
    match(`${named[3].url} ${named[3].error}`, /^http:.* token differs/);
    const guest = (await world.addUser("guest", "guest")).authorization;
    deepEqual(
      await states(guest),
      expected.map((state) => ({ state })),
    );

    deepEqual((await get(world, "/roll-outs")).json, [{ ...owned, bytes: bytes(100, 10) }]);
    deepEqual((await get(world, "/roll-outs/app")).json.bytes, bytes(100, 10));
    const nodes = await get(
      world,
      "/roll-outs/app/nodes?state=done&name=a%26b&page=3&page_size=20",
    );
    equal(nodes.json[0].name, "/roll-outs/app/nodes?state=done&name=a%26b&offset=40&limit=20");
    equal(nodes.headers.get("x-total-count"), "41");
    const unknown = await get(world, "/roll-outs/unknown", guest);
    equal(unknown.status, 503);
    ok(!unknown.text.includes("127.0.0.1"));
  }, sources);
});
