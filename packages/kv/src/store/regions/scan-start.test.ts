import assert from "node:assert/strict";
import { test } from "node:test";
import { Op } from "../../proto/kvrpcpb.ts";
import { call, contextOf, type StoreWorld, withStore } from "../testing/store-world.ts";
import { unboundedReason } from "./scan-start.ts";

type Method = "KvScan" | "RawScan" | "RawBatchScan";
type Request = readonly [region: number, way: "forward" | "reverse", from: string, to: string];

/** The three regions hold ab, cd and ef. An empty bound is unbounded. */
const scans: readonly (readonly [Request, string])[] = [
  [[0, "forward", "", ""], "ab"],
  [[1, "forward", "c", "e"], "cd"],
  [[1, "forward", "", ""], "wrong region"],
  [[1, "forward", "e", "e"], ""],
  [[1, "forward", "b", "e"], "wrong region"],
  [[1, "forward", "e", "z"], "wrong region"],
  [[2, "reverse", "", ""], "fe"],
  [[2, "reverse", "z", "e"], "fe"],
  [[1, "reverse", "e", ""], "dc"],
  [[1, "reverse", "d", "c"], "c"],
  [[1, "reverse", "c", "c"], ""],
  [[0, "reverse", "e", "a"], "wrong region"],
  [[0, "reverse", "e", "d"], "wrong region"],
  [[0, "reverse", "c\0", ""], "wrong region"],
  [[1, "reverse", "c", ""], "wrong region"],
  [[2, "reverse", "c", "a"], "wrong region"],
  [[0, "reverse", "", ""], unboundedReason],
  [[1, "reverse", "", "c"], unboundedReason],
];

/** These name an end beyond their region, which only a raw scan may do. */
const longScans: readonly (readonly [Request, string])[] = [
  [[1, "forward", "c", "z"], "cd"],
  [[1, "forward", "c", "e\0"], "cd"],
  [[2, "reverse", "z", "a"], "fe"],
];

async function prepare({ apiVersion, regions, store }: StoreWorld, method: Method) {
  const isRawKv = method !== "KvScan";
  const keyspace = (id: number) =>
    Buffer.from(apiVersion === "v2" ? [isRawKv ? 0x72 : 0x78, 0, 0, id] : []);
  const keyOf = (name: string) => Buffer.concat([keyspace(0), Buffer.from(name)]);
  const upperOf = (name: string) => (name === "" ? keyspace(1) : keyOf(name));
  const contextAt = (index: number) => {
    const region = regions().toSorted((a, b) => Buffer.compare(a.startKey, b.startKey))[index];
    assert.ok(region);
    return contextOf(region, apiVersion);
  };
  const context = contextAt(0);
  for (const name of "abcdef") {
    const row = { key: keyOf(name), value: Buffer.from(name) };
    if (isRawKv) await call(store, "RawPut", { context, ...row });
    else {
      const txn = { context, startVersion: 1n };
      const mutations = [{ op: Op.put, ...row }];
      await call(store, "KvPrewrite", { ...txn, mutations, primaryLock: row.key });
      await call(store, "KvCommit", { ...txn, keys: [row.key], commitVersion: 2n });
    }
  }
  await call(store, "SplitRegion", { context, splitKeys: ["c", "e"].map(keyOf), isRawKv });

  return async ([region, way, from, to]: Request): Promise<string> => {
    const reverse = way === "reverse";
    const startKey = reverse ? upperOf(from) : keyOf(from);
    const range = { startKey, endKey: to === "" ? Buffer.alloc(0) : keyOf(to) };
    const fields = { ...range, ranges: [range], limit: 9, eachLimit: 9, version: 3n };
    const response = await call(store, method, { ...fields, reverse, context: contextAt(region) });
    const { regionError } = response;
    if (regionError !== null)
      return regionError.keyNotInRegion ? "wrong region" : regionError.message;
    const pairs = "kvs" in response ? response.kvs : response.pairs;
    return pairs.map(({ error, value }) => error?.abort ?? Buffer.from(value)).join("");
  };
}

for (const apiVersion of ["v1", "v1ttl", "v2"] as const) {
  for (const method of ["KvScan", "RawScan", "RawBatchScan"] as const) {
    if (apiVersion === "v1ttl" && method === "KvScan") continue;
    test(`${method} in API ${apiVersion} is served only by the region in which it starts`, async () => {
      await withStore({ apiVersion }, async (world) => {
        const scan = await prepare(world, method);
        for (const [request, expected] of scans) {
          assert.equal(await scan(request), expected, JSON.stringify(request));
        }
        for (const [request, raw] of longScans) {
          const expected = method === "KvScan" ? "wrong region" : raw;
          assert.equal(await scan(request), expected, JSON.stringify(request));
        }
      });
    });
  }
}
