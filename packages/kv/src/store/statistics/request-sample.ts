// Reads the load of one request from its command and response.

import type { FlowKind } from "../../core/index.ts";
import type { Context } from "../../proto/kvrpcpb.ts";
import type { CommandRequest } from "../../proto/tikvpb.ts";
import type { CommandName } from "../commands.ts";
import { EncodedPairs } from "../encoded-pairs.ts";
import type { KeyMode } from "../regions/region-guard.ts";

export interface RequestSample {
  readonly kind: FlowKind;
  readonly mode: KeyMode;
  readonly regionId: number;
  /** The first key that the request touches. */
  readonly key: Uint8Array | undefined;
  /** What a read has read. Writes are counted exactly elsewhere. */
  readonly bytes: number;
  readonly keys: number;
}

const kinds: { readonly [Name in CommandName]?: FlowKind } = {
  get: "read",
  batchGet: "read",
  scan: "read",
  coprocessor: "read",
  rawGet: "read",
  rawBatchGet: "read",
  rawScan: "read",
  rawBatchScan: "read",
  prewrite: "write",
  commit: "write",
  pessimisticLock: "write",
  rawPut: "write",
  rawBatchPut: "write",
  rawDelete: "write",
  rawBatchDelete: "write",
};

interface Row {
  readonly key?: Uint8Array;
  readonly value?: Uint8Array;
}

/** The protocol's field names for keys. */
interface Request extends Row {
  readonly context?: Context | null;
  readonly startKey?: Uint8Array;
  readonly keys?: readonly Uint8Array[];
  readonly pairs?: readonly Row[];
  readonly mutations?: readonly Row[];
  readonly ranges?: readonly { readonly start?: Uint8Array; readonly startKey?: Uint8Array }[];
}

interface Response extends Row {
  readonly regionError?: object | null;
  readonly pairs?: readonly Row[];
  readonly kvs?: readonly Row[];
  readonly execDetailsV2?: {
    readonly scanDetailV2?: { processedVersions?: bigint; processedVersionsSize?: bigint };
  };
}

/** Returns null for a request that is no load on a region's data, or that the region rejected. */
export function sampleOf(command: CommandRequest, response: Response): RequestSample | null {
  const kind = kinds[command.type];
  const request = command.value as Request;
  const { context, keys, mutations, pairs, ranges } = request;
  if (kind === undefined || context == null || response.regionError != null) return null;
  const [range] = ranges ?? [];
  const first = request.key ?? keys?.[0] ?? (pairs ?? mutations)?.[0]?.key;
  const key = first ?? request.startKey ?? range?.start ?? range?.startKey;
  const mode = command.type.startsWith("raw") ? "raw" : "transactional";
  const read = kind === "read" ? readBy(key, response) : { bytes: 0, keys: 0 };
  return { kind, mode, regionId: Number(context.regionId), key, ...read };
}

function readBy(key: Uint8Array | undefined, response: Response): { bytes: number; keys: number } {
  if (response instanceof EncodedPairs) return { bytes: response.rowBytes, keys: response.rows };
  const scanned = response.execDetailsV2?.scanDetailV2;
  if (scanned != null) {
    const { processedVersions = 0n, processedVersionsSize = 0n } = scanned;
    return { bytes: Number(processedVersionsSize), keys: Number(processedVersions) };
  }
  const rows = response.pairs ?? response.kvs ?? [{ key, value: response.value }];
  let bytes = 0;
  for (const row of rows) bytes += (row.key?.length ?? 0) + (row.value?.length ?? 0);
  return { bytes, keys: rows.length };
}
