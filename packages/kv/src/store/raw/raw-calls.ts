// Raw requests that exist only as unary calls, never in a BatchCommands frame.

import type { ApiVersion } from "../../core/index.ts";
import type { Maybe } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { Draft } from "../../proto/codec.ts";
import {
  ChecksumAlgorithm,
  type RawCASRequest,
  type RawCASResponse,
  type RawChecksumRequest,
  type RawChecksumResponse,
  type RawGetKeyTTLRequest,
  type RawGetKeyTTLResponse,
} from "../../proto/kvrpcpb.ts";
import type { Rejected } from "../commands.ts";
import { keySizeError } from "../key-size.ts";
import { requestedRange } from "../regions/region-guard.ts";
import { crc64 } from "./crc64.ts";
import type { RawRequests } from "./raw-requests.ts";
import type { RawValue } from "./raw-value.ts";
import { type RawWriteDeps, ttlError } from "./raw-writes.ts";

const refuse = (error: string): { readonly error: string } => ({ error });

export function createRawCalls(deps: RawWriteDeps, reads: RawRequests, version: ApiVersion) {
  const { mixed, proposer, rows, requests, latches } = deps;

  /** Holds the key's latch from the read to the write, so `forCas` writers of the key wait. */
  async function compareAndSwap(request: RawCASRequest): Promise<Draft<RawCASResponse>> {
    const { key, value, ttl } = request;
    const keys = [key];
    const wrong =
      ttlError(version, [ttl], 1) ?? (request.delete ? null : keySizeError(key, request.context));
    if (wrong !== null) return refuse(wrong);
    return requests.onKeys<Draft<RawCASResponse>>(request, keys, refuse, (family) =>
      latches.hold(keys, async () => {
        const othersWrote = requests.watch(request);
        const reason = mixed.arePossible
          ? await mixed.rawRefusal(family, keys, !request.delete)
          : null;
        if (reason !== null) return refuse(reason);
        const found = await rows.get(family, key);
        const misplaced = requests.misplaced(request, keys) ?? othersWrote();
        if (misplaced !== null) return misplaced;
        const succeed = isExpected(request, found);
        if (succeed) {
          const batch = createWriteBatch();
          if (request.delete) rows.delete(batch, family, key);
          else rows.put(batch, family, { key, value, ttlSeconds: ttl });
          const full = request.delete ? null : requests.grow(request, batch);
          if (full !== null) return full;
          await proposer.propose(request.context, batch);
        }
        return found === null
          ? { succeed, previousNotExist: true }
          : { succeed, previousValue: found.value };
      }),
    );
  }

  /** The checksum is independent of order, so clients can combine the results of many regions. */
  async function checksum(request: RawChecksumRequest): Promise<Draft<RawChecksumResponse>> {
    if (request.algorithm !== ChecksumAlgorithm.crc64Xor) {
      return refuse(`unsupported checksum algorithm ${request.algorithm}`);
    }
    const rawRequest = { context: request.context, cf: "" };
    const sum = { checksum: 0n, totalKvs: 0n, totalBytes: 0n };
    for (const { startKey, endKey } of request.ranges) {
      const refused = await reads.onRange<Rejected | { readonly error: string } | null>(
        rawRequest,
        { range: requestedRange(startKey, endKey), from: startKey },
        refuse,
        async (family, range, region) => {
          // Clients continue at the region's end, but never return to the keys before it.
          const head = { start: startKey, end: region.start };
          const rejected = reads.beyondRegion(rawRequest, head, region);
          if (rejected !== null) return rejected;
          await rows.scan(family, { range, reverse: false, keyOnly: false }, (key, value) => {
            sum.checksum ^= crc64([key, value]);
            sum.totalKvs += 1n;
            sum.totalBytes += BigInt(key.length + value.length);
            return true;
          });
          return null;
        },
      );
      if (refused !== null) return refused;
    }
    return sum;
  }

  function keyTtl(request: RawGetKeyTTLRequest): Maybe<Draft<RawGetKeyTTLResponse>> {
    return reads.onKeys<Draft<RawGetKeyTTLResponse>>(
      request,
      [request.key],
      refuse,
      async (family) => {
        if (version === "v1") return refuse("this cluster runs API V1, which does not support TTL");
        const row = await rows.get(family, request.key);
        return row === null ? { notFound: true } : { ttl: BigInt(rows.ttlSeconds(row)) };
      },
    );
  }

  return { keyTtl, compareAndSwap, checksum };
}

function isExpected(request: RawCASRequest, found: RawValue | null): boolean {
  if (request.previousNotExist || found === null) return request.previousNotExist && found === null;
  return Buffer.compare(found.value, request.previousValue) === 0;
}
