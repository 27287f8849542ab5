// The client against stores that withhold responses, leave the cluster or hold large values.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Draft } from "../../proto/codec.ts";
import type { CommandRequest, CommandResponse } from "../../proto/tikvpb.ts";
import { responseBytes } from "../../store/response-size.ts";
import { openClient } from "../client.ts";
import { type SimulatedCluster, withSimulatedCluster } from "../testing/simulated-cluster.ts";
import { type Call, type Hooks, withHooks } from "../testing/transport-hooks.ts";
import { requestBytes } from "./request-size.ts";

function connectWith({ world, transport }: SimulatedCluster, hooks: Hooks) {
  const deps = { transport: withHooks(transport, hooks) };
  return openClient(world.env, deps, { endpoints: ["pd.test:2379"] });
}

async function keysOf(entries: AsyncIterable<{ readonly key: Buffer }>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of entries) keys.push(key.toString("latin1"));
  return keys;
}

test("a request without a response is retried, although the store responds to keepalives", () =>
  withSimulatedCluster({}, async (cluster) => {
    await cluster.client.raw.put("k", "v");
    let gets = 0;
    const onRequest = ({ type }: CommandRequest) => type !== "rawGet" || ++gets > 1;
    const client = await connectWith(cluster, { onRequest });
    assert.equal(String(await client.raw.get("k")), "v");
    assert.equal(gets, 2);
    await client.close();
  }));

test("a commit that times out is undetermined, soon after the retry timeout", () =>
  withSimulatedCluster({}, async (cluster) => {
    const client = await connectWith(cluster, { onRequest: ({ type }) => type !== "prewrite" });
    const transaction = await client.begin();
    transaction.put("k", "v");
    const startMs = cluster.world.nowMs();
    await assert.rejects(transaction.commit(), { code: "undetermined" });
    assert.ok(cluster.world.nowMs() - startMs < 22_000);
    await client.close();
  }));

test("a commit whose retry is rejected is undetermined if a late prewrite has locked the key", () =>
  withSimulatedCluster({ borders: ["m"] }, async (cluster) => {
    let requests = 0;
    let responses = 0;
    const client = await connectWith(cluster, {
      onRequest: ({ type }) => type !== "prewrite" || ++requests > 1,
      // The store's lock stands for that of the first request, which arrives after the rejection.
      replace: ({ type }) =>
        type === "prewrite" && ++responses === 2
          ? { type, value: { errors: [{ abort: "rejected" }] } }
          : null,
    });
    const transaction = await client.begin();
    transaction.put("a", "1");
    transaction.put("z", "1");
    await assert.rejects(transaction.commit(), { code: "undetermined" });
    const reader = await cluster.client.begin();
    assert.deepEqual((await reader.getMany(["a", "z"])).map(String), ["1", "1"]);
    await client.close();
  }));

test("a compare-and-swap that times out is undetermined and is not sent again", () =>
  withSimulatedCluster({}, async (cluster) => {
    let sent = 0;
    const hang: Call = (_, options) =>
      new Promise((_resolve, reject) => {
        sent += 1;
        options?.signal?.addEventListener("abort", () => reject(new Error("cancelled")));
      });
    const client = await connectWith(cluster, { calls: { RawCompareAndSwap: () => hang } });
    const swapping = client.raw.compareAndSwap("k", { expected: null, value: "v" });
    await assert.rejects(swapping, { code: "undetermined" });
    assert.equal(sent, 1);
    await client.close();
  }));

test("a store that PD has removed is forgotten, with its regions and its connection", () =>
  withSimulatedCluster({}, async (cluster) => {
    await cluster.client.raw.put("k", "v");
    const removed = { storeId: 9_999n, address: "removed.test:20160" };
    let regionLookups = 0;
    let storeLookups = 0;
    const GetRegion =
      (call: Call): Call =>
      async (request, options) => {
        const response = (await call(request, options)) as { leader: object };
        const leader = { ...response.leader, storeId: removed.storeId };
        return ++regionLookups > 2 ? response : { ...response, leader };
      };
    const GetStore =
      (call: Call): Call =>
      async (request: { storeId: bigint }, options) =>
        request.storeId === removed.storeId && ++storeLookups === 1
          ? { store: removed }
          : call(request as never, options);
    const closed: string[] = [];
    const onClose = (address: string) => void closed.push(address);
    const client = await connectWith(cluster, { calls: { GetRegion, GetStore }, onClose });
    assert.equal(String(await client.raw.get("k")), "v");
    assert.deepEqual(closed, [removed.address]);
    await client.close();
  }));

for (const mode of ["raw", "transactional"] as const) {
  test(`a reverse scan without an end sends a start key, which TiKV requires (${mode})`, () =>
    withSimulatedCluster({}, async (cluster) => {
      const onRequest = (request: CommandRequest) => {
        if (request.type === "scan" || request.type === "rawScan")
          starts.push(request.value.startKey);
        return true;
      };
      const starts: Uint8Array[] = [];
      const client = await connectWith(cluster, { onRequest });
      const keys = ["\xff".repeat(8_192), "b", "a"];
      for (const key of keys) {
        const writer = mode === "raw" ? client.raw : await client.begin();
        await writer.put(Buffer.from(key, "latin1"), "v");
        if ("commit" in writer) await writer.commit();
      }
      const reader = mode === "raw" ? client.raw : await client.begin();
      assert.deepEqual(await keysOf(reader.scan({}, { reverse: true })), keys);
      assert.ok(starts.length > 0 && starts.every(({ length }) => length > 0));
      await client.close();
    }));

  test(`a scan whose response is too large is repeated with a lower limit (${mode})`, () =>
    withSimulatedCluster({}, async (cluster) => {
      const message = "the response is too large: request fewer keys";
      const replace = ({ type, value }: CommandResponse): Draft<CommandResponse> | null => {
        if (type === "scan" && value.pairs.length > 4) {
          return { type, value: { error: { abort: message } } };
        }
        if (type !== "rawScan" || value.kvs.length <= 4) return null;
        return { type, value: { regionError: { message, raftEntryTooLarge: {} } } };
      };
      const client = await connectWith(cluster, { replace });
      const keys = [..."abcdefghij"];
      const writer = mode === "raw" ? client.raw : await client.begin();
      for (const key of keys) await writer.put(key, "v");
      if ("commit" in writer) await writer.commit();
      const reader = mode === "raw" ? client.raw : await client.begin();
      assert.deepEqual(await keysOf(reader.scan({})), keys);
      await client.close();
    }));

  test(`frames of large values are bounded by bytes in both directions (${mode})`, () =>
    withSimulatedCluster({}, async (cluster) => {
      const mebibyte = 2 ** 20;
      let largest = 0;
      const see = (sizes: number[]) => {
        largest = Math.max(
          largest,
          sizes.reduce((sum, size) => sum + size, 0),
        );
      };
      const client = await connectWith(cluster, {
        onSent: ({ requests }) => see(requests.map((each) => requestBytes(each?.value ?? {}))),
        onReceived: ({ responses }) =>
          see(responses.map((each) => responseBytes((each?.value ?? {}) as object))),
      });
      const keys = Array.from({ length: 100 }, (_, index) => `k${100 + index}`);
      const value = Buffer.alloc(mebibyte / 4, 1);
      const open = async () => (mode === "raw" ? client.raw : await client.begin());
      await Promise.all(
        keys.map(async (key) => {
          const writer = await open();
          await writer.put(key, value);
          if ("commit" in writer) await writer.commit();
        }),
      );
      const reader = await open();
      for (const found of await Promise.all(keys.map((key) => reader.get(key)))) {
        assert.ok(found?.equals(value));
      }
      assert.ok(largest < 3 * mebibyte, `a frame of ${largest} bytes`);
      assert.deepEqual(await keysOf(reader.scan({})), keys);
      assert.deepEqual(await keysOf(reader.scan({}, { reverse: true })), keys.toReversed());
      assert.ok(largest < 9 * mebibyte, `a page of ${largest} bytes`);
      await client.close();
    }));
}

test("after a store has not responded, all of its regions are looked up again", () =>
  withSimulatedCluster({}, async (cluster) => {
    let lookups = 0;
    let toWithhold = 0;
    const GetRegion = (call: Call): Call => {
      return (request, options) => {
        lookups += 1;
        return call(request, options);
      };
    };
    const onRequest = ({ type }: CommandRequest) => type !== "rawGet" || toWithhold-- <= 0;
    const client = await connectWith(cluster, { calls: { GetRegion }, onRequest });
    await client.regions("raw").split(["m"]);
    await client.raw.get("z");
    toWithhold = 1;
    await client.raw.get("a");
    const before = lookups;
    await client.raw.get("z");
    await client.close();
    assert.equal(lookups, before + 1);
  }));

// TiKV's PD answers like this for as long as a boundary stays merged away.
for (const [named, instead] of Object.entries({ "no region": "", "an earlier region": "c" })) {
  test(`a reverse scan starts its lookup again if PD names ${named} below a boundary`, () =>
    withSimulatedCluster({}, async (cluster) => {
      const writer = await connectWith(cluster, {});
      await writer.raw.batchPut([..."abcdef"].map((key) => [key, key] as const));
      await writer.regions("raw").split(["c", "e"]);
      let lookups = 0;
      const GetRegion =
        (call: Call): Call =>
        (request, options) => {
          lookups += 1;
          return call(request, options);
        };
      const GetPrevRegion =
        (call: Call): Call =>
        (request: object, options) => {
          const sent = lookups === 1 ? { ...request, regionKey: Buffer.from(instead) } : request;
          return call(sent as never, options);
        };
      const reader = await connectWith(cluster, { calls: { GetRegion, GetPrevRegion } });
      lookups = 0;
      const keys = await keysOf(reader.raw.scan({ start: "a", end: "e" }, { reverse: true }));
      assert.equal(keys.join(""), "dcba");
      await Promise.all([reader.close(), writer.close()]);
    }));
}
