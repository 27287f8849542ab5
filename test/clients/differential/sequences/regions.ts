// Requests whose ranges start before, end after or miss the region that they are sent to.

import { kvrpcpb } from "@sampan/kv/proto";
import type { Action, Request } from "../script.ts";
import { endOf, keyIn } from "../store.ts";
import { noBytes, type Sequence } from "./sequence.ts";

/** The names of the keys in each region, and the name at which the region ends. */
const layout = [
  { names: ["a", "b"], end: "c" },
  { names: ["c", "d"], end: "e" },
  { names: ["e", "f"], end: "g" },
] as const;

export async function regions(sequence: Sequence): Promise<void> {
  const { choices, session, space } = sequence;
  const { chance, pick } = choices;
  const isRaw = space.mode === "raw";
  const all = layout.map(({ names, end }) => {
    const keys = names.map((name) => sequence.key(name));
    return { at: sequence.key(names[0]), keys, end: sequence.key(end) };
  });
  for (const { at, keys } of all) {
    const pairs = keys.map((key) => ({ op: kvrpcpb.Op.put, key, value: Buffer.from("v") }));
    if (isRaw) await session.send("RawBatchPut", { at, pairs });
    else await lockAndCommitFirst(sequence, at, pairs);
  }
  const anywhere = all.flatMap(({ keys, end }) => [...keys, end]);
  for (let turns = 4; turns > 0; turns--) {
    const { at, keys, end } = pick(all);
    const low = pick([...keys, ...keys, pick(anywhere), pick([keyIn(space, ""), noBytes])]);
    const above = anywhere.filter((key) => Buffer.compare(key, low) >= 0);
    // TiKV panics on a lock scan whose range is inverted.
    const high = pick([
      Buffer.compare(end, low) > 0 ? end : low,
      pick(above),
      pick([endOf(space), noBytes]),
    ]);
    const forward = { startKey: low, endKey: high };
    const scanned = chance(0.4) ? { startKey: high, endKey: low, reverse: true } : forward;
    const version = isRaw ? 0n : sequence.tick();
    const [method, request] = pick<readonly [Action, Request]>(
      isRaw
        ? [
            ["RawDeleteRange", forward],
            ["RawScan", { ...scanned, limit: 10 }],
            ["RawBatchScan", { ranges: [forward], eachLimit: 10 }],
            ["RawChecksum", { ranges: [forward] }],
          ]
        : [
            ["KvDeleteRange", forward],
            ["KvScan", { ...scanned, limit: 10, version }],
            ["KvScanLock", { ...forward, maxVersion: version }],
          ],
    );
    await session.perform(method, { ...request, at });
  }
  for (const { at, keys } of all) {
    if (isRaw) await session.send("RawBatchGet", { at, keys });
    else await session.send("KvBatchGet", { at, keys, version: sequence.tick() });
  }
  if (space.api === "v2" && !isRaw && chance(0.5)) await sendForeignKey(sequence);
}

async function lockAndCommitFirst(sequence: Sequence, at: Buffer, mutations: Request["mutations"]) {
  const { session } = sequence;
  const txn = { at, startVersion: sequence.tick() };
  await session.send("KvPrewrite", { ...txn, mutations, primaryLock: at });
  await session.send("KvCommit", { ...txn, keys: [at], commitVersion: sequence.tick() });
}

/** In API V2, a transactional request must not reach the raw keys. */
function sendForeignKey(sequence: Sequence): Promise<unknown> {
  const { choices, session, space } = sequence;
  const key = keyIn({ ...space, mode: "raw" }, "x");
  const version = sequence.tick();
  const mutations = [{ op: kvrpcpb.Op.put, key }];
  const range = { startKey: key, endKey: Buffer.concat([key, key]) };
  const [method, request] = choices.pick<readonly [Action, Request]>([
    ["KvGet", { key, version }],
    ["KvBatchGet", { keys: [key], version }],
    ["KvScan", { ...range, limit: 1, version }],
    ["KvDeleteRange", range],
    ["KvPrewrite", { mutations, primaryLock: key, startVersion: version }],
  ]);
  return session.perform(method, { ...request, at: key });
}
