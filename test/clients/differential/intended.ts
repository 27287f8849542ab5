// The intended differences from TiKV. Those that users can see are also in docs/reference/differences.md.

import { isDeepStrictEqual } from "node:util";
import { timestampMax } from "@sampan/kv/core";
import { kvrpcpb } from "@sampan/kv/proto";
import {
  boundsOf,
  commitTsOf,
  type Facts,
  hasEmptyRange,
  hasFailedFlush,
  hasRcConflict,
  isRolledBack,
  isUnboundedAbove,
  locksAgree,
  newestSent,
  startOf,
  startsOutside,
} from "./facts.ts";
import { type Response, safePoint } from "./script.ts";

export interface Intended {
  readonly reason: string;
  /** It is matched against `Difference.text` (compare.ts). */
  readonly pattern: RegExp;
  /** Narrows the entry to the requests that the reason explains. */
  readonly when?: (facts: Facts) => boolean;
  /** The stores hold different data afterwards, so the rest of the script is not compared. */
  readonly diverges?: boolean;
}

const { Op } = kvrpcpb;
const keyBytesMax = 8 * 1024;

export const intended: readonly Intended[] = [
  // Fields that only one of the stores fills in.
  {
    reason: "MvccGetByKey shows more of a lock and of a write record",
    pattern:
      /^MvccGetByKey \.info\.(lock\.(ttl|for|txnSize|use|secondaries)|writes\.(has|gc))\w*: TiKV nothing/,
  },
  {
    reason: "MvccGetByKey leaves out the pointer to the last change, which is only a hint",
    pattern: /^MvccGetByKey \.info\.\w+\.(lastChangeTs|versionsToLastChange): .*, Sampan nothing$/,
  },
  {
    reason: "a missing lock also has the error field of newer protocol versions",
    pattern: /^KvCommit: TiKV abort:TxnLockNotFound, Sampan txnLockNotFound$/,
  },
  {
    reason: "a deadlock also names its key, as in newer protocol versions",
    pattern: /^KvPessimisticLock \.errors\.deadlock\.deadlockKey: TiKV nothing/,
  },
  {
    reason:
      "a prewrite that has committed or failed returns no min_commit_ts, which has no use then",
    pattern: /^KvPrewrite \.minCommitTs: .*, Sampan nothing$/,
    when: ({ tikv }) => tikv.errors !== undefined || tikv.onePcCommitTs === tikv.minCommitTs,
  },
  {
    reason: "a fair lock request has a failed result with every error, not only with a lock",
    pattern: /^KvPessimisticLock \.results: TiKV nothing, Sampan \[\{"type":2\}\]$/,
  },
  {
    reason:
      "a failed assertion that a key exists does not name the deletion, which clients only log",
    pattern: /^Kv(Prewrite|Flush) \.errors\.assertionFailed\.existing\w+: .*, Sampan nothing$/,
    when: ({ tikv }) => tikv.errors?.[0]?.assertionFailed?.assertion === kvrpcpb.Assertion.exist,
  },

  // Rollbacks and late requests.
  {
    reason: "the rollback of a pessimistic transaction's secondary key is protected",
    pattern: /^MvccGetByKey \.info\.writes\.shortValue: TiKV nothing, Sampan "p"$/,
  },
  {
    reason: "a rollback record stays where TiKV replaces it with a newer one",
    pattern: /^MvccGetByKey \.info\.writes: /,
    when: ({ tikv, sampan }) => {
      const [left = [], right = []] = [tikv.info?.writes, sampan.info?.writes];
      const isInTikv = (commitTs?: bigint) => left.some((write) => write.commitTs === commitTs);
      const extra = right.filter(({ commitTs }) => !isInTikv(commitTs));
      return (
        right.length - extra.length === left.length &&
        extra.every(
          ({ type, commitTs = 0n }) => type === Op.rollback && commitTs < (left[0]?.commitTs ?? 0n),
        )
      );
    },
  },
  {
    reason: "a late fair lock request does not lock a key that its transaction has committed",
    pattern: /^KvPessimisticLock: TiKV ok, Sampan conflict$/,
    when: ({ request, before }) =>
      request.wakeUpMode === 1 &&
      before.some(
        (step) => step.action === "KvPrewrite" && startOf(step.request) === startOf(request),
      ),
    diverges: true,
  },
  {
    reason:
      "a prewrite that arrives after its commit returns that timestamp, whatever its protocol",
    pattern: /^KvPrewrite \.minCommitTs: TiKV nothing/,
    when: ({ before, request, sampan }) =>
      !request.useAsyncCommit && commitTsOf(before, startOf(request)) === sampan.minCommitTs,
  },
  {
    reason: "a late fair lock request for a missing key reports its conflict before its rollback",
    pattern: /^KvPessimisticLock: TiKV abort:PessimisticLockRolledBack, Sampan conflict$/,
    when: ({ request }) => request.wakeUpMode === 1 && request.lockOnlyIfExists === true,
  },
  {
    reason: "a rollback holds where TiKV has replaced its record, or wrote none over a commit",
    pattern: new RegExp(
      "Sampan abort:\\w+RolledBack$|^KvPrewrite: .* conflict$|" +
        "^KvPrewrite \\.errors\\.conflict\\.(conflictTs|key): |" +
        "TxnStatus(: TiKV txnNotFound, Sampan ok| \\.action: TiKV [25], Sampan nothing)$",
    ),
    when: (facts) => {
      const { selfRolledBack } = kvrpcpb.WriteConflictReason;
      const { errors, commitVersion, lockTtl } = facts.sampan;
      const reason = errors?.[0]?.conflict?.reason ?? selfRolledBack;
      const isOver = commitVersion === undefined && lockTtl === undefined;
      return isOver && reason === selfRolledBack && isRolledBack(facts, startOf(facts.request));
    },
    diverges: true,
  },
  {
    reason:
      "a flush that arrives after its commit may fail on a key that it only checks; no client waits for it",
    pattern: /^KvFlush: TiKV ok, Sampan (locked|conflict|alreadyExist)$/,
    when: ({ before, request }) =>
      commitTsOf(before, startOf(request)) !== undefined &&
      (request.mutations ?? []).some(({ op }) => op === Op.checkNotExists),
  },

  // Locks.
  {
    reason: "locking a key again keeps a TTL or a min_commit_ts that was raised",
    pattern: /^KvScanLock \.locks\.(lockTtl|minCommitTs): /,
    when: (facts) =>
      /^Kv(PessimisticLock|Flush)$/.test(facts.before.at(-1)?.action ?? "") &&
      locksAgree(facts, (tikv, sampan) => {
        const { lockTtl = 0n, minCommitTs = 0n } = tikv ?? {};
        return (sampan?.lockTtl ?? 0n) >= lockTtl && (sampan?.minCommitTs ?? 0n) >= minCommitTs;
      }),
    diverges: true,
  },
  {
    reason: "a flush that meets a lock writes nothing, while TiKV writes its other keys",
    pattern: /^KvScanLock \.locks[.:]|^MvccGetByKey \.info\.lock\.shortValue: /,
    when: (facts) => {
      // A lock scan does not show that TiKV has replaced only the value.
      const { lock } = facts.tikv.info ?? {};
      if (lock) return hasFailedFlush(facts, lock.startTs);
      const { action, request = {}, response = {} } = facts.before.at(-1) ?? {};
      const isOwn = (tikv?: { lockVersion?: bigint | undefined }) =>
        tikv?.lockVersion === request.startTs;
      return action === "KvFlush" && "errors" in response && locksAgree(facts, isOwn);
    },
    diverges: true,
  },
  {
    reason: "more requests count as reads, so a computed commit timestamp can be later",
    pattern: /^KvPrewrite \.(minCommitTs|onePcCommitTs): TiKV "@/,
    when: (facts) => {
      const [tikv = 0n, sampan = 0n] = [facts.tikv, facts.sampan].map(
        ({ minCommitTs, onePcCommitTs }) => onePcCommitTs ?? minCommitTs,
      );
      const newest = newestSent(facts) + 1n;
      // Beyond the client's limit, the transaction falls back to two phases.
      if (sampan === 0n) return newest > (facts.request.maxCommitTs ?? newest);
      return tikv < sampan && sampan <= newest;
    },
    diverges: true,
  },
  {
    reason:
      "a fair lock for an insert reports a duplicate at once, while TiKV may first ask for a retry",
    pattern: /^KvPessimisticLock: TiKV conflict, Sampan alreadyExist$/,
    when: ({ request }) => request.wakeUpMode === 1,
  },
  {
    reason:
      "another transaction's rollback is no conflict on a key that a flush has already locked",
    pattern: /^KvFlush(: TiKV conflict, Sampan | \.errors\.conflict\.)/,
    when: ({ before, request, tikv }) => {
      const { key, conflictTs, conflictCommitTs } = tikv.errors?.[0]?.conflict ?? {};
      const { locks = [] }: Response =
        before.findLast((step) => step.request.maxVersion === timestampMax)?.response ?? {};
      return (
        conflictTs === conflictCommitTs &&
        locks.some(
          (lock) => lock.lockVersion === request.startTs && isDeepStrictEqual(lock.key, key),
        )
      );
    },
    diverges: true,
  },
  {
    reason: "a flush deletes the long value that it replaces, while TiKV leaves it unreferenced",
    pattern: /^MvccGetByKey \.info\.values: /,
    when: ({ before, sampan, tikv }) => {
      const [left = [], right = []] = [tikv.info?.values, sampan.info?.values];
      const extra = left.filter((value) => !right.some((each) => isDeepStrictEqual(each, value)));
      const isFlushedAgain = ({ startTs }: (typeof left)[number]) =>
        before.some(
          ({ request }) => request.startTs === startTs && (request.generation ?? 0n) > 1n,
        );
      return left.length - extra.length === right.length && extra.every(isFlushedAgain);
    },
  },
  {
    reason:
      "a fair lock request names the newest commit as its conflict, and TiKV a later rollback",
    pattern: /^KvPessimisticLock \.errors\.conflict\.conflict(Commit)?Ts: /,
    when: ({ request, tikv }) => {
      const { conflictTs, conflictCommitTs } = tikv.errors?.[0]?.conflict ?? {};
      return request.wakeUpMode === 1 && conflictTs === conflictCommitTs;
    },
  },
  {
    reason: "a woken lock request names a newer commit as its conflict, and TiKV the last holder",
    pattern: /^wake \.errors\.conflict\.conflict(Commit)?Ts: /,
  },

  // RcCheckTs. A conflict makes TiDB read again with a new timestamp.
  {
    reason: "RcCheckTs passes over newer records that change nothing",
    pattern: /^Kv(Get|BatchGet|Scan)\b/,
    when: ({ tikv, sampan, next }) =>
      hasRcConflict(tikv) && isDeepStrictEqual(sampan, next?.response),
  },
  {
    reason: "a conflict under RcCheckTs fails the whole read, and names the change",
    pattern: /^Kv(Get|BatchGet|Scan)\b/,
    when: ({ tikv, sampan }) => hasRcConflict(tikv) && hasRcConflict(sampan),
  },
  {
    reason: "RcCheckTs also counts resolved locks, and keys beyond a scan's limit",
    pattern: /^Kv(Get|BatchGet|Scan): TiKV ok, Sampan conflict$/,
    when: ({ request, sampan, tikv }) =>
      hasRcConflict(sampan) &&
      (request.limit === (tikv.pairs?.length ?? 0) ||
        [request.context?.resolvedLocks, request.context?.committedLocks]
          .flat()
          .includes(sampan.error?.conflict?.conflictTs ?? 0n)),
  },

  // GC.
  {
    reason:
      "a transaction that started below the safe point is refused: its conflicts may be collected",
    pattern: /^Kv(Prewrite|PessimisticLock): TiKV \w+, Sampan abort:other$/,
    when: ({ request, before }) =>
      before.some(({ action }) => action === "collect") &&
      (startOf(request) ?? safePoint) < safePoint,
    diverges: true,
  },

  // Ranges.
  {
    reason:
      "a scan that leaves its region gets a region error, after which clients look the region up",
    pattern: /^KvScan: TiKV abort:other, Sampan region:keyNotInRegion$/,
  },
  {
    reason: "DeleteRange without an end key works in the last region",
    pattern: /^KvDeleteRange: TiKV (region:other|error), Sampan (ok|region:keyNotInRegion)$/,
    when: ({ request }) => boundsOf(request)[0]?.high.length === 0,
    diverges: true,
  },
  {
    reason: "an empty range has nothing to read or delete, which is not an error",
    pattern: /^(Raw\w+|KvScan|KvDeleteRange): TiKV (region:\w+|abort:other|error), Sampan ok$/,
    when: ({ request, sampan }) =>
      hasEmptyRange(request) && (Object.keys(sampan).length === 0 || boundsOf(request).length > 1),
  },
  {
    reason: "a range that starts outside its region is refused, while TiKV skips those keys",
    pattern: /^(KvScan|Raw(Scan|BatchScan|Checksum)): TiKV ok, Sampan region:keyNotInRegion$/,
    when: ({ request }) => startsOutside(request),
  },
  {
    reason:
      "a reverse scan without an upper bound works in the last region, and fails for good elsewhere",
    pattern: /^(Raw|Kv)Scan: TiKV \S+, Sampan (ok|region:raftEntryTooLarge|abort:other)$/,
    when: ({ request }) => request.reverse === true && isUnboundedAbove(request),
  },
  {
    reason: "a deletion of a range outside its region gets the error for a key outside it",
    pattern: /^(Raw|Kv)DeleteRange: TiKV (region:other|error), Sampan region:keyNotInRegion$/,
    when: ({ request }) => hasEmptyRange(request) && startsOutside(request),
  },
  {
    reason:
      "in API V2, a range to read may lack a bound, and is then checked against its region as in API V1",
    pattern: /^(Raw\w+|Kv\w+): TiKV (abort:other|error), Sampan (ok|region:keyNotInRegion)$/,
    when: ({ request }) =>
      request.at?.[1] === 0 &&
      request.key === undefined &&
      request.keys === undefined &&
      request.mutations === undefined &&
      boundsOf(request).some(({ low, high }) => low.length === 0 || high.length === 0),
  },
  {
    reason:
      "in API V2, a transaction may read a key without its prefix, since release 0.6.0 stored such keys",
    pattern: /^Kv(Get|BatchGet|Scan): TiKV abort:other, Sampan ok$/,
    when: ({ request, sampan }) =>
      `${request.at}`.startsWith("r") && sampan.pairs === undefined && !("value" in sampan),
  },

  // Raw keys.
  {
    reason: "an empty batch is not an error",
    pattern: /^RawBatch(Put|Delete): TiKV (region:other|error), Sampan ok$/,
    when: ({ request }) => request.pairs === undefined && request.keys === undefined,
  },
  {
    reason:
      "an invalid read of several keys gets an error that clients do not take for an empty pair",
    pattern: /^Raw(BatchGet|Scan|BatchScan): TiKV abort:other, Sampan region:raftEntryTooLarge$/,
  },
  {
    reason: "the column family default may be named in API V2",
    pattern: /^Raw\w+: TiKV (error|abort:other), Sampan ok$/,
    when: ({ request }) => request.cf === "default",
    diverges: true,
  },
  {
    reason: "a deleted key has no TTL to report, while TiKV in API V2 says that it never expires",
    pattern: /^RawGetKeyTTL \.notFound: TiKV nothing, Sampan true$/,
    when: ({ tikv, next }) => Object.keys(tikv).length === 0 && next?.response["notFound"] === true,
  },
  {
    reason: "the batch field ttl of older clients is served or refused, while TiKV ignores it",
    pattern: /^RawBatchPut: TiKV ok, Sampan error$|^RawGetKeyTTL \.ttl: TiKV nothing/,
    when: ({ request, before }) =>
      [request, before.at(-1)?.request].some((each) => each?.pairs && each.ttl && !each.ttls),
    diverges: true,
  },
  {
    reason: "a batch with a wrong number of TTLs is refused, while TiKV without TTL drops pairs",
    pattern: /^RawBatchPut: TiKV (ok|region:other), Sampan error$/,
    when: ({ request: { pairs = [], ttls = [] } }) =>
      ttls.length > 1 && ttls.length !== pairs.length,
    diverges: true,
  },
  {
    reason: "the limit on a key's size applies to every write of a value, and to no deletion",
    pattern: /^(RawCompareAndSwap: TiKV ok, Sampan error|RawDelete: TiKV error, Sampan ok)$/,
    when: ({ request }) => (request.key?.length ?? 0) > keyBytesMax,
  },
];
