// PD's choice of merges, on a standalone node with a real client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { decodeRegionKey } from "../core/index.ts";
import { createMemoryEngine } from "../engine/memory.ts";
import { createPlacementDriver, type MergeOptions } from "../pd/pd.ts";
import { Keyspace } from "../proto/keyspacepb.ts";
import { PD } from "../proto/pdpb.ts";
import { Tikv } from "../proto/tikvpb.ts";
import { routes } from "../rpc/routes.ts";
import { createStore, readRegions } from "../store/store.ts";
import { type KvClient, openClient } from "./client.ts";
import { createHandlerTransport } from "./testing/handler-transport.ts";

const merge: MergeOptions = { regionBytesMax: 1 << 20, regionKeysMax: 2, splitIntervalMs: 20_000 };

interface Node {
  readonly client: KvClient;
  /** Waits, and returns the stored boundaries: the key's mode and then the user key. */
  readonly boundariesAfter: (ms: number) => Promise<readonly string[]>;
}

async function withNode(options: MergeOptions, body: (node: Node) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  const life = world.process("node");
  const { env } = life;
  const run = async () => {
    const engine = createMemoryEngine(env, {});
    const clientUrls = ["http://node.test:1"];
    const pd = await createPlacementDriver(env, {
      engine,
      clientUrls,
      placement: { merge: options },
    });
    const store = await createStore(env, { engine, placement: pd }, { apiVersion: "v2" });
    await pd.register({ id: store.id, address: "node.test:1", statusAddress: "", labels: {} });
    pd.attach(store.id, store);
    const { signal } = new AbortController();
    void Promise.all([pd.run(signal), store.run(signal)]);
    const { handlers } = pd;
    const all = [
      ...routes(PD, handlers.PD),
      ...routes(Keyspace, handlers.Keyspace),
      ...routes(Tikv, store.tikv),
    ];
    const transport = createHandlerTransport(() => all);
    const client = await openClient(
      env,
      { transport },
      { endpoints: ["node.test:1"], keyspace: "DEFAULT" },
    );
    const boundariesAfter = async (ms: number) => {
      await env.clock.sleep(ms);
      const names = (await readRegions(engine)).flatMap(({ endKey }) => {
        const key = endKey === null ? null : decodeRegionKey("memcomparable", endKey);
        return key?.ok ? [Buffer.from(key.value).toString().replaceAll("\0", "")] : [];
      });
      return names.toSorted();
    };
    await body({ client, boundariesAfter });
    await client.close();
  };
  await world.drive(run());
  life.kill();
}

test("small regions merge after the interval, but not large ones or across a keyspace", () => {
  return withNode(merge, async ({ boundariesAfter, client }) => {
    for (const key of ["a", "b", "d1", "d2", "d3"]) await client.raw.put(key, key);
    await client.regions("raw").split(["b", "c", "d", "e", "f"]);
    await client.regions("transactional").split(["", "a"]);
    assert.deepEqual(await boundariesAfter(15_000), ["rb", "rc", "rd", "re", "rf", "x", "xa"]);
    assert.deepEqual(await boundariesAfter(15_000), ["rd", "re", "x"]);
    assert.equal((await client.raw.get("a"))?.toString(), "a");
    await client.raw.deleteRange({ start: "d", end: "e" });
    assert.deepEqual(await boundariesAfter(60_000), ["x"]);
    assert.equal((await client.raw.get("b"))?.toString(), "b");
  });
});

test("a size limit of 0 turns merging off", () => {
  return withNode({ ...merge, regionBytesMax: 0 }, async ({ boundariesAfter, client }) => {
    await client.regions("raw").split(["b"]);
    assert.deepEqual(await boundariesAfter(30_000), ["rb"]);
  });
});
