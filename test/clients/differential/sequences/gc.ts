// A history on both sides of the GC safe point, and then reads and locks above, at and below it.

import type { Timestamp } from "@sampan/kv/core";
import { kvrpcpb } from "@sampan/kv/proto";
import { safePoint } from "../script.ts";
import { noBytes, type Sequence, sorted } from "./sequence.ts";

const { Op } = kvrpcpb;

export async function collection(sequence: Sequence): Promise<void> {
  const { choices, session } = sequence;
  const { chance, pick, some } = choices;
  const keys = [...pick(["a", "ab"])].map((name) => sequence.key(name));
  const mutations = () =>
    sorted(some(keys)).map((key) => {
      const op = pick([Op.put, Op.put, Op.put, Op.del, Op.lock]);
      return { op, key, value: op === Op.put ? sequence.value() : noBytes };
    });
  const write = async (count: number) => {
    for (let left = count; left > 0; left--) {
      if (chance(0.8)) await sequence.commit(mutations());
      else await session.send("KvBatchRollback", { startVersion: sequence.tick(), keys });
    }
  };
  const prewrite = async (startVersion: Timestamp) => {
    const batch = mutations();
    await session.send("KvPrewrite", {
      startVersion,
      mutations: batch,
      primaryLock: batch[0]?.key,
    });
    return { startVersion, keys: batch.map(({ key }) => key) };
  };

  await write(pick([1, 2, 4]));
  // This transaction starts below the safe point, and commits at it or above it.
  const spanning = chance(0.4) ? await prewrite(sequence.tick()) : null;
  const old = sequence.tick();
  sequence.passSafePoint();
  if (spanning !== null)
    await session.send("KvCommit", {
      ...spanning,
      commitVersion: pick([safePoint, sequence.tick()]),
    });
  await write(pick([0, 1]));
  await session.perform("collect", {});
  await sequence.audit(keys);

  for (const version of [pick(sequence.timestamps), safePoint, sequence.tick()]) {
    const range = { startKey: sequence.key(""), endKey: sequence.key("z"), limit: 10 };
    if (chance(0.5)) await session.send("KvScan", { ...range, version });
    else await session.send("KvBatchGet", { keys, version });
  }
  if (spanning !== null && chance(0.5)) {
    const status = { primaryKey: spanning.keys[0], lockTs: spanning.startVersion };
    await session.send("KvCheckTxnStatus", { ...status, currentTs: sequence.tick() });
  }
  const startVersion = pick([old, safePoint, sequence.tick()]);
  if (chance(0.5)) await prewrite(startVersion);
  else {
    await session.send("KvPessimisticLock", {
      mutations: [{ op: Op.pessimisticLock, key: keys[0] }],
      primaryLock: keys[0],
      startVersion,
      forUpdateTs: sequence.tick(),
      waitTimeout: -1n,
      returnValues: true,
    });
  }
  await sequence.audit(keys);
}
