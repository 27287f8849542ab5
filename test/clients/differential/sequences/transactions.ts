// Up to three transactions at a time on up to three keys, with readers, lock resolvers, and late
// duplicates of any earlier write.

import { type Timestamp, timestampMax } from "@sampan/kv/core";
import { kvrpcpb } from "@sampan/kv/proto";
import type { Request, Response, Step } from "../script.ts";
import { checkAndResolve } from "./resolver.ts";
import type { Sequence } from "./sequence.ts";
import { type Protocol, Transaction } from "./transaction.ts";

const { rc, rcCheckTs, si } = kvrpcpb.IsolationLevel;
const runningMax = 3;

export function transactions(protocols: readonly Protocol[]) {
  return async (sequence: Sequence): Promise<void> => {
    const { choices, session } = sequence;
    const { chance, pick, some } = choices;
    const keys = [...pick(["a", "ab", "ab", "ab", "abc", "abc"])].map((name) => sequence.key(name));
    const all: Transaction[] = [];
    // This read gives both stores the same max_ts.
    await session.send("KvGet", { key: keys[0], version: sequence.tick() });
    for (let turns = pick([6, 14, 30]); turns > 0; turns--) {
      const running = all.filter(({ isGone }) => !isGone);
      const begins = running.length === 0 || (running.length < runningMax && chance(0.2));
      const txn = begins ? new Transaction(sequence, some(keys), pick(protocols)) : pick(running);
      if (begins) all.push(txn);
      const holder = all.find(({ startVersion }) => startVersion === lockMet(session.steps));
      if (holder !== undefined && chance(0.5)) await checkAndResolve(sequence, holder);
      else if (chance(0.55)) await txn.advance();
      else if (chance(0.4)) await read(sequence, keys, all);
      else if (chance(0.35)) await checkAndResolve(sequence, pick(all));
      else if (chance(begins ? 0.05 : 0.3)) await touchPrimary(sequence, txn);
      else if (!(await repeatWrite(sequence, all))) break;
      // The stores can treat locks differently in these without showing it in the response.
      const last = session.steps.at(-1)?.action ?? "";
      if (last === "KvFlush" || (sequence.isOk && /^Kv(Pessimistic|Resolve)Lock$/.test(last)))
        await sequence.scanLocks();
    }
    await sequence.audit(keys);
  };
}

/** Returns the start_ts of the lock that the last request has met, if any. */
function lockMet(steps: readonly Step[]): Timestamp | undefined {
  const { error, errors, pairs }: Response = steps.at(-1)?.response ?? {};
  const all = [error, ...(errors ?? []), ...(pairs ?? []).map((pair) => pair.error)];
  return all.find((each) => each?.locked)?.locked?.lockVersion;
}

function touchPrimary(sequence: Sequence, txn: Transaction): Promise<unknown> {
  const { choices, session } = sequence;
  const { primary, protocol, startVersion } = txn;
  // Clients that send Cleanup know no other protocol.
  if (protocol === "two-phase" && choices.chance(0.4)) {
    const currentTs = choices.pick([0n, sequence.tick()]);
    return session.send("KvCleanup", { key: primary, startVersion, currentTs });
  }
  return session.send("KvTxnHeartBeat", {
    primaryLock: primary,
    startVersion,
    adviseLockTtl: choices.pick([2n, 5000n]),
    minCommitTs: protocol === "pipelined" ? sequence.tick() : 0n,
  });
}

/**
 * Sends an earlier write again. Returns false if that may have locked a key that its transaction has
 * committed. The sequence must then end, because TiKV panics when it rolls such a lock back.
 */
async function repeatWrite(sequence: Sequence, all: readonly Transaction[]): Promise<boolean> {
  const { choices, session } = sequence;
  const writes = session.steps.filter(({ action }) => !/Get|Scan/.test(action));
  if (writes.length === 0) return true;
  const { action, request } = choices.pick(writes);
  await session.perform(action, { ...request, context: { isRetryRequest: choices.chance(0.6) } });
  const txn = all.find(({ startVersion }) => startVersion === request.startVersion);
  const isForced = action === "KvPessimisticLock" && request.wakeUpMode === 1;
  return !(isForced && sequence.isOk && txn?.phase !== "locking");
}

async function read(sequence: Sequence, keys: readonly Buffer[], all: readonly Transaction[]) {
  const { choices, session } = sequence;
  const { chance, pick, some } = choices;
  const version = chance(0.1) ? timestampMax : pick([sequence.tick(), pick(sequence.timestamps)]);
  const resolved = all.filter(() => chance(0.15));
  const committed = all.filter(
    (txn) =>
      txn.phase === "committed" &&
      txn.commitVersion <= version &&
      !resolved.includes(txn) &&
      chance(0.4),
  );
  const context = {
    isolationLevel: pick([si, si, si, si, rc, rcCheckTs]),
    resolvedLocks: resolved.map(({ startVersion }) => startVersion),
    committedLocks: committed.map(({ startVersion }) => startVersion),
  };
  const [first, last] = [sequence.key(""), sequence.key("z")];
  const [low, high] = [pick([first, first, ...keys]), pick([last, last, ...keys])];
  if (chance(0.2)) {
    // TiKV panics on a lock scan whose range is inverted.
    const range = { startKey: low, endKey: Buffer.compare(low, high) < 0 ? high : last };
    const maxVersion = version === timestampMax ? sequence.now : version;
    return session.send("KvScanLock", { ...range, maxVersion, limit: pick([0, 1, 10]) });
  }
  const range = chance(0.4)
    ? { startKey: high, endKey: low, reverse: true }
    : { startKey: low, endKey: high };
  const [method, request] = pick<readonly ["KvGet" | "KvBatchGet" | "KvScan", Request]>([
    ["KvGet", { key: pick(keys) }],
    ["KvBatchGet", { keys: some(keys) }],
    ["KvScan", { ...range, keyOnly: chance(0.3), limit: pick([0, 1, 2, 10, 10]) }],
  ]);
  await session.perform(method, { ...request, version, context });
  // This shows what a read with RcCheckTs must return if it passes.
  if (context.isolationLevel === rcCheckTs)
    await session.perform(method, {
      ...request,
      version: timestampMax,
      context: { isolationLevel: rc },
    });
  return undefined;
}
