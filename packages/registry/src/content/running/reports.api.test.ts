import { deepEqual, equal, match } from "node:assert/strict";
import { ok } from "@sampan/env";
import { nodeReportsMax, runningImagesMax } from "@sampan/oci/model";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { type ApiRunningNode, outboxRows, runTransaction, withSnapshot } from "../../base/index.ts";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";
import { turnOn } from "../../projects/undo/testing/restore-world.ts";
import { sourceNodesMax } from "./source-nodes.store.ts";
import { reportedNodes } from "./tables.store.ts";
import { runOn } from "./testing/nodes.ts";

const path = "/api/v2.0/running/reports";
const image = (number: number, more: object = {}) => ({
  digest: `sha256:${String(number).padStart(64, "0")}`,
  name: "app:1",
  count: 1,
  containers: ["team/<b>pod/app"],
  ...more,
});
const report = (node: string, more: object = {}) => ({
  node,
  name: node,
  since: null,
  state: "s1",
  images: [image(1)],
  ...more,
});
const accepted = { resend: [], too_many_images: [], too_many_nodes: [] };

async function createSource({ call }: Api, name: string) {
  const access = [{ resource: "running", action: "create" }];
  const permissions = [{ kind: "system", namespace: "/", access }];
  const body = { name, level: "system", duration: -1, permissions };
  const { json: robot } = await call("POST /api/v2.0/robots", { body });
  const authorization = basic(robot.name, robot.secret);
  return {
    source: `robot:${robot.id}`,
    send: (...reports: object[]) => call(`POST ${path}`, { authorization, body: { reports } }),
    list: async (query = "") => (await call(`GET ${path}${query}`, { authorization })).json,
  };
}

check("a source reads and changes only its own nodes, and writes no event", async (api) => {
  const [one, other] = [await createSource(api, "one"), await createSource(api, "other")];
  const events = () =>
    withSnapshot(api.store, (reader) =>
      outboxRows.scanIds(reader, outboxRows.range(), { limit: 100 }),
    );
  const before = await events();
  deepEqual((await one.send(report("n"))).json, accepted);
  await other.send(report("n", { source: one.source, state: null, images: [] }));
  deepEqual(await other.list(), { nodes: [], next: null });
  deepEqual((await other.send(report("n", { since: "s1", state: "s2" }))).json.resend, ["n"]);
  deepEqual(await one.list(), { nodes: [{ node: "n", state: "s1" }], next: null });
  deepEqual(await events(), before);
});

check("reports are accepted in read-only mode", async (api) => {
  const { send } = await createSource(api, "one");
  await api.call("PUT /api/v2.0/configurations", { body: { read_only: true } });
  deepEqual((await send(report("n"))).json, accepted);
});

check("an invalid report is refused, and nothing of its request is stored", async (api) => {
  const { send, list } = await createSource(api, "one");
  const many = Array.from({ length: runningImagesMax + 1 }, (_, at) => image(at));
  for (const [fields, message] of [
    [{ node: "good" }, /"reports.1" in the body repeats a node/],
    [{ node: "" }, /must not be empty/],
    [{ node: "a\0b" }, /without NUL/],
    [{ node: "\ud800" }, /not UTF-8/],
    [{ name: "é".repeat(161) }, /320 bytes/],
    [{ state: undefined }, /is missing "state"/],
    [{ state: null }, /removes a node/],
    [{ since: "s1" }, /state stays the same/],
    [{ images: many }, /at most 700 items/],
    [{ images: [image(1), image(1)] }, /repeats the digest/],
    [{ images: [image(1, { digest: "sha256:AB" })] }, /no sha256 or sha512 digest/],
    [{ images: [image(1, { count: -1 })] }, /at least 0/],
    [{ images: [image(1, { containers: Array(9).fill("c") })] }, /at most 8 items/],
  ] as const) {
    const { status, json } = await send(report("good"), report("bad", fields));
    equal(status, 400, String(message));
    match(json.errors[0].message, message);
  }
  deepEqual((await list()).nodes, []);
});

check("a full source can change its nodes but add none, and lists them in pages", async (api) => {
  const { source, send, list } = await createSource(api, "one");
  const nodeAt = (at: number) => `n${String(at).padStart(5, "0")}`;
  for (let start = 1; start < sourceNodesMax; start += 2_000) {
    await runTransaction(api.store, async (transaction) => {
      const value = { name: "", state: "s0", images: 0, confirmedMs: 0 };
      for (let at = start; at < Math.min(start + 2_000, sourceNodesMax); at++)
        reportedNodes.put(transaction, { source, node: nodeAt(at) }, value);
      return ok(null);
    });
  }
  const { json } = await send(report("last"), report("over"), report(nodeAt(1)));
  deepEqual(json, { ...accepted, too_many_nodes: ["over"] });
  const first = await list();
  deepEqual(first.nodes.slice(0, 2), [
    { node: "last", state: "s1" },
    { node: nodeAt(1), state: "s1" },
  ]);
  equal((await list(`?after=${first.next}`)).nodes[0].node, nodeAt(nodeReportsMax));
  deepEqual((await (await createSource(api, "other")).send(report("over"))).json, accepted);
});

check("a source is shown and selected by its account's name", async (api) => {
  await (await createSource(api, "ci")).send(report("a"));
  await api.call(`POST ${path}`, { body: { reports: [report("b")] } });
  const sources = async (): Promise<string[]> => {
    const { json } = await api.call(`GET /api/v2.0/running/images/${image(1).digest}`);
    return json.items.map((node: ApiRunningNode) => node.source_name);
  };
  deepEqual(await sources(), ["robot:ci", "user:admin"]);
  equal((await api.call("DELETE /api/v2.0/running/nodes?node=a&source=user:admin")).status, 404);
  await api.call("DELETE /api/v2.0/running/nodes?node=b&source=user:admin");
  deepEqual(await sources(), ["robot:ci"]);
});

check("a deleted image that still runs is found under its repository", async (api) => {
  const [app, other] = [testImage("app"), testImage("other")];
  await turnOn(api.store);
  await pushImage(api.store, repository("team/app"), app, ["v1"]);
  await runOn(api, "n", [app, other]);
  const { authorization } = await api.addUser("ann", "guest");
  const artifacts = "/api/v2.0/projects/team/repositories/app/artifacts";
  const nodesOf = async (digest: string, given = {}) => {
    const { status, json } = await api.call(`GET ${artifacts}/${digest}/running`, given);
    return status === 200 ? json.nodes : status;
  };
  await api.call("DELETE /api/v2.0/projects/team/repositories/app");
  deepEqual([await nodesOf(app.digest), await nodesOf(app.digest, { authorization })], [1, 1]);
  equal(await nodesOf(other.digest, { authorization }), 404);
  await api.call("DELETE /api/v2.0/projects/team/trash?all=true");
  deepEqual([await nodesOf(app.digest), await nodesOf(app.digest, { authorization })], [1, 404]);
  equal(await nodesOf(image(2).digest), 404);
});
