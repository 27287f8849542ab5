// Raw requests within one region, with TTLs that are valid, refused or expiring.

import { kvrpcpb } from "@sampan/kv/proto";
import type { Action, Request } from "../script.ts";
import { keyIn } from "../store.ts";
import type { Sequence } from "./sequence.ts";

/** A value with a TTL of one second has expired after this time, however a store rounds. */
const expiryMs = 2100;
const longKeyBytes = 8 * 1024 + 1;

export async function raw(sequence: Sequence): Promise<void> {
  const { choices, session, space } = sequence;
  const { chance, pick } = choices;
  const keys = ["a", "a\0", "b", "c", "d\xff"].map((name) => sequence.key(name));
  // TiKV panics on a raw write to the column family "lock".
  const cf = chance(0.08) ? pick(["default", "nonsense"]) : "";
  for (let turns = pick([5, 10, 20]); turns > 0; turns--) {
    if (space.api !== "v1" && chance(0.02)) {
      const write = pick(["RawPut", "RawCompareAndSwap"]);
      const value = Buffer.from("brief");
      await session.send(write, { key: pick(keys), value, ttl: 1n, previousNotExist: true });
      await session.perform("pause", { ms: expiryMs });
    }
    const [method, request] = pick(requests(sequence, keys));
    // TiKV panics if it is asked for a TTL while TTL is off, and on an empty batch for compare-and-swap.
    if (method === "RawGetKeyTTL" && space.api === "v1") continue;
    if (request.forCas && (request.keys ?? request.pairs)?.length === 0) continue;
    await session.perform(method, { ...request, cf });
    // The response does not show whether the store has used the batch's old field for the TTL.
    if (method === "RawBatchPut" && request.ttl && space.api !== "v1")
      await session.send("RawGetKeyTTL", { key: request.pairs?.[0]?.key ?? keys[0], cf });
    // In API V2, TiKV reports a deleted key as one without a TTL. This shows whether the key exists.
    const last = session.steps.at(-1);
    if (last?.action === "RawGetKeyTTL")
      await session.send("RawGet", { key: last.request.key, cf });
  }
  await session.send("RawScan", {
    startKey: sequence.key(""),
    endKey: sequence.key("z"),
    limit: 10,
  });
  if (chance(0.1)) await sendInvalid(sequence);
}

function requests(sequence: Sequence, keys: readonly Buffer[]): (readonly [Action, Request])[] {
  const { chance, pick } = sequence.choices;
  const key = pick(keys);
  const several = Array.from({ length: pick([0, 1, 2, 3, 3]) }, () => pick(keys));
  const value = () => Buffer.from(pick(["", "1", "2"]));
  const pairs = several.map((each) => ({ key: each, value: value() }));
  const ttlShare = sequence.space.api === "v1" ? 0.05 : 0.5;
  const ttl = () => (chance(ttlShare) ? pick([1000n, 5000n, 10n ** 12n]) : 0n);
  const range = (reverse: boolean) => {
    const [first, last] = [sequence.key(""), sequence.key("z")];
    const [low, high] = [pick([first, first, ...keys]), pick([last, last, last, last, ...keys])];
    return reverse ? { startKey: high, endKey: low } : { startKey: low, endKey: high };
  };
  const [forCas, reverse, keyOnly] = [chance(0.3), chance(0.4), chance(0.3)];
  const ttls = pick([[], [], [ttl()], pairs.map(ttl), pairs.map(ttl), [ttl(), ttl()]]);
  const expected = chance(0.4) ? { previousNotExist: true } : { previousValue: value() };
  const [startKey, endKey] = Object.values(range(false)).sort(Buffer.compare);
  const ranges = Array.from({ length: pick([1, 2]) }, () => range(reverse));
  return [
    ["RawPut", { key, value: value(), ttl: ttl(), forCas }],
    ["RawPut", { key, value: value() }],
    ["RawBatchPut", { pairs, ttls, ttl: chance(0.1) ? ttl() : 0n, forCas }],
    ["RawCompareAndSwap", { key, value: value(), ttl: ttl(), ...expected }],
    ["RawDelete", { key, forCas }],
    ["RawBatchDelete", { keys: several, forCas }],
    ["RawDeleteRange", { startKey, endKey }],
    ["RawGet", { key }],
    ["RawBatchGet", { keys: several }],
    ["RawGetKeyTTL", { key }],
    ["RawScan", { ...range(reverse), reverse, keyOnly, limit: pick([0, 1, 2, 10, 10]) }],
    ["RawBatchScan", { ranges, reverse, keyOnly, eachLimit: pick([0, 1, 10]) }],
    ["RawChecksum", { ranges: [range(false)] }],
  ];
}

/** Sends a request with the other API version, a key that is too long, or a transactional key. */
function sendInvalid(sequence: Sequence): Promise<unknown> {
  const { choices, session, space } = sequence;
  const { v1, v2 } = kvrpcpb.APIVersion;
  const key = sequence.key("e");
  const foreign = keyIn({ ...space, mode: "transactional" }, "y");
  const invalid = choices.pick<Request>([
    { key, context: { apiVersion: space.api === "v2" ? v1 : v2 } },
    { key: Buffer.concat([key, Buffer.alloc(longKeyBytes, "e")]) },
    ...(space.api === "v2" ? [{ key: foreign, at: foreign }] : []),
  ]);
  const method = choices.pick(["RawPut", "RawGet", "RawDelete", "RawCompareAndSwap"]);
  return session.perform(method, { ...invalid, value: key });
}
