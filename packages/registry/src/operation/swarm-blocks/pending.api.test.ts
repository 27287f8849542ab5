import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { blockListId } from "@sampan/oci/model";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { type ApiPendingBlocks, copyRecord } from "../../base/index.ts";
import { forgetOfflineAgents, recordAgents } from "./agents.store.ts";
import { publish } from "./publication.store.ts";

const digest = `sha256:${"1".repeat(64)}`;
const pending = "GET /api/v2.0/system/p2p/pending-blocks";
const dayMs = 24 * 3_600_000;

/** Blocks the digest, and returns the version of the list that has it. */
async function block({ call, env, store }: Api) {
  await call("POST /api/v2.0/system/blocks", { body: { image: digest, reason: "bad" } });
  const [list] = await publish(env, store, []);
  return {
    id: blockListId(list?.publication.secret ?? ""),
    version: list?.publication.version ?? 0,
  };
}

check("offline and old agents are pending, and their names need a permission", async (api) => {
  const { call, env, store } = api;
  const list = await block(api);
  const agent = (name: string, more = {}) => ({
    id: name,
    name,
    takes_blocks: true,
    lists: [],
    ...more,
  });
  await recordAgents(env.clock, store, [
    agent("done", { lists: [list] }),
    agent("offline", { gone_for_ms: 20 * dayMs }),
    agent("old", { takes_blocks: false }),
  ]);
  // This supernode lost its link before the agent confirmed the block.
  await recordAgents(env.clock, store, [agent("done", { gone_for_ms: 1 })]);
  await forgetOfflineAgents(env.clock, store);
  const found: ApiPendingBlocks = (await call(pending)).json;
  equal(found.node_count, 3);
  deepEqual(found.blocks[0]?.pending_nodes, [
    { id: "offline", name: "offline", needs_upgrade: false },
    { id: "old", name: "old", needs_upgrade: true },
  ]);
  equal((await call(`${pending}?digest=sha256:2`)).status, 404);

  const access = [{ resource: "block", action: "list" }];
  const permissions = [{ kind: "system", namespace: "/", access }];
  const body = { name: "lister", level: "system", duration: -1, permissions };
  const { json: robot } = await call("POST /api/v2.0/robots", { body });
  const counted = await call(pending, { authorization: basic(robot.name, robot.secret) });
  deepEqual(counted.json.blocks, [{ digest, pending_count: 2, pending_nodes: [] }]);

  await forgetOfflineAgents({ ...env.clock, now: () => env.clock.now() + 11 * dayMs }, store);
  equal((await call(pending)).json.node_count, 2);
});

check("a copy lifts nothing, and a known one never uses the original's list", async (api) => {
  const { call, env, store } = api;
  const { id } = await block(api);
  const mark = (kind: "restored" | "found") =>
    store.transact(async (transaction) => copyRecord.put(transaction, null, { kind, sinceMs: 1 }));
  await mark("restored");
  await call(`DELETE /api/v2.0/system/blocks/${digest}`);
  deepEqual(
    (await publish(env, store, [])).map(({ entries }) => entries),
    [null, []],
  );
  match((await call(pending)).json.problems[0], /on hold until `sampan store connect`/);

  await mark("found");
  deepEqual(await publish(env, store, []), []);
  await store.transact(async (transaction) => copyRecord.delete(transaction, null));
  notEqual((await block(api)).id, id);
});
