// The subset of the etcd API that transactional clients use on PD: the member list at startup, and
// the one key from which clients that predate GetGCState read the txn safe point.

import type { Cluster, KV, RangeRequest } from "../proto/etcdserverpb.ts";
import type { MetaStorage } from "../proto/meta-storagepb.ts";
import { CallRefused, type Handlers } from "../rpc/handlers.ts";
import type { PdMembers } from "./pd-members.ts";
import type { SafePoints } from "./safe-points.ts";

const safePointKey = Buffer.from("/tidb/store/gcworker/saved_safe_point");
/** A timestamp in decimal digits. */
const safePointValue = /^[0-9]{1,19}$/;

type KeyRange = Pick<RangeRequest, "key" | "rangeEnd">;

export interface EtcdDeps {
  readonly clusterId: bigint;
  readonly members: () => PdMembers;
}

export function memberHandlers(deps: EtcdDeps) {
  return {
    MemberList: () => {
      const members = deps.members().all.map(({ clientUrls, memberId: id, name, peerUrls }) => {
        return { id, name, clientUrls: clientUrls ?? [], peerUrls: peerUrls ?? [] };
      });
      return { header: headerOf(deps), members };
    },
  } satisfies Handlers<typeof Cluster.methods>;
}

export function keyValueHandlers(
  deps: EtcdDeps,
  safePoints: SafePoints,
  nowMs: () => number,
): Handlers<typeof KV.methods> {
  return {
    Range(request) {
      return readRange(deps, safePoints, request);
    },
    async Put({ key, value }) {
      const text = Buffer.from(value).toString("latin1");
      if (!safePointKey.equals(key) || !safePointValue.test(text)) {
        throw new CallRefused(
          "invalid-argument",
          "only the safe point can be stored through the etcd API",
        );
      }
      await safePoints.advanceTxn(BigInt(text), nowMs());
      return { header: headerOf(deps) };
    },
  };
}

/**
 * PD's meta storage is another way to read the same keys. Clients look there for PD's separate
 * microservices when they connect, and use PD itself if they find none.
 */
export function metaStorageHandlers(
  deps: EtcdDeps,
  safePoints: SafePoints,
): Handlers<typeof MetaStorage.methods> {
  return { Get: (request) => readRange(deps, safePoints, request) };
}

function readRange(deps: EtcdDeps, safePoints: SafePoints, range: KeyRange) {
  const has = safePoints.txn > 0n && isAsked(range);
  const value = Buffer.from(safePoints.txn.toString());
  return {
    header: headerOf(deps),
    kvs: has ? [{ key: safePointKey, value, createRevision: 1n, modRevision: 1n }] : [],
    count: has ? 1n : 0n,
  };
}

function headerOf({ clusterId, members }: EtcdDeps) {
  const memberId = members().leader?.memberId ?? 0n;
  return { clusterId, memberId, revision: 1n, raftTerm: 1n };
}

/**
 * An empty `rangeEnd` selects one key; a single zero byte means no upper bound (etcd's rpc.proto).
 */
function isAsked({ key, rangeEnd }: KeyRange): boolean {
  if (rangeEnd.length === 0) return safePointKey.equals(key);
  const isEndless = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return safePointKey.compare(key) >= 0 && (isEndless || safePointKey.compare(rangeEnd) < 0);
}
