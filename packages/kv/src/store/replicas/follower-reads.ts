// Follower reads (`Context.replica_read`), which a follower or a learner serves:
//
//   get a read index from the leader → apply the log up to it → read locally → validate the read

import { IoError } from "@sampan/env";
import { type Key, type RegionId, type Timestamp, timestampMax } from "../../core/index.ts";
import type { Maybe } from "../../engine/engine.ts";
import type { ReadScope } from "../../proto/replicationpb.ts";
import type { Checks, RequestOf } from "../commands.ts";
import { noScope, type ReadIndex } from "./read-index.ts";
import type { Replicas } from "./replicas.ts";

/**
 * The commands that followers serve, each with the timestamp and key range that the leader needs.
 */
const scopes: { readonly [Name in NonNullable<Checks["method"]>]?: (request: never) => ReadScope } =
  {
    RawGet: () => noScope,
    RawBatchGet: () => noScope,
    RawScan: () => noScope,
    KvGet: ({ key, version }: RequestOf<"get">) => scopeOfKeys(version, [key]),
    KvBatchGet: ({ keys, version }: RequestOf<"batchGet">) => scopeOfKeys(version, keys),
    KvScan: ({ endKey, reverse, startKey, version: readTs }: RequestOf<"scan">) => {
      const [firstKey, lastKey] = reverse ? [endKey, startKey] : [startKey, endKey];
      return { readTs, firstKey, lastKey };
    },
    Coprocessor: ({ startTs }: RequestOf<"coprocessor">) => ({ ...noScope, readTs: startTs }),
  };

interface FollowerRead<Response> {
  readonly regionId: RegionId;
  readonly method: Checks["method"];
  readonly request: object;
  /** The command's handler, which checks the request's epoch and keys. */
  readonly run: () => Maybe<Response>;
}

/** Returns the response, or null if the client must retry on the leader. */
export async function readAsFollower<Response>(
  { readIndex, replicas }: { readonly readIndex: ReadIndex; readonly replicas: Replicas },
  { method, regionId, request, run }: FollowerRead<Response>,
): Promise<Response | null> {
  const scope = method === null ? undefined : scopes[method]?.(request as never);
  const group = replicas.group(regionId);
  if (scope === undefined || group === null) return null;
  const index = await readIndex.request(group, scope);
  if (index === null) return null;
  try {
    await replicas.untilApplied(group, index);
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    return null;
  }
  const version = () => replicas.held.byId(regionId)?.epoch.version;
  const versionBefore = version();
  const response = await run();
  // Removal of the peer, or a snapshot from after a split, may have deleted rows during the read.
  if (replicas.group(regionId) !== group || version() !== versionBefore) return null;
  // A follower may apply an entry before the leader, which serves lease reads without waiting. A
  // read of the latest value is therefore held back until the leader has applied what the read saw.
  // Otherwise the next read could return an older value.
  const seen = group.applied.index;
  const isOfLatest = scope.readTs === 0n || scope.readTs === timestampMax;
  if (!isOfLatest || seen <= index) return response;
  return (await readIndex.request(group, noScope, seen)) === null ? null : response;
}

function scopeOfKeys(readTs: Timestamp, keys: readonly Key[]): ReadScope {
  const sorted = keys.toSorted(Buffer.compare);
  const { firstKey, lastKey } = noScope;
  return { readTs, firstKey: sorted[0] ?? firstKey, lastKey: sorted.at(-1) ?? lastKey };
}
