// Makes a Sampan store identify itself as TiKV 8.5 does, and records the requests on which TiKV exits.

import type { CommandRequest } from "../../proto/tikvpb.ts";
import type { Transport } from "../transport.ts";
import { CallFailed } from "./handler-transport.ts";
import { type Call, type Hooks, withHooks } from "./transport-hooks.ts";

/** `unnamed` is a TiKV from before API V2, which ignores a request's version. */
export type TikvStorage = "V1" | "V1ttl" | "V2" | "unnamed";

export interface LikeTikv {
  readonly transport: Transport;
  /** The names of the requests that would have stopped a TiKV, or that only TiKV refuses. */
  readonly fatal: readonly string[];
}

export function likeTikv(real: Transport, storage: TikvStorage, hooks: Hooks = {}): LikeTikv {
  const fatal: string[] = [];
  const missing = (): Call => () => Promise.reject(new CallFailed(12, "unknown method"));
  const RawGetKeyTTL =
    (call: Call): Call =>
    (request, options) => {
      if (storage === "V1" || storage === "unnamed") fatal.push("RawGetKeyTTL");
      return call(request, options);
    };
  const versions = `storage: ${storage}, request: ${storage === "V2" ? "V1" : "V2"}`;
  const error = `Api version in request does not match with TiKV storage, cmd: raw_get, ${versions}`;
  const otherVersion = storage === "unnamed" ? { notFound: true } : { error };
  const transport = withHooks(real, {
    onRequest(request) {
      if (isFatal(request)) fatal.push(request.type);
      if (storage === "V2" && request.type === "scan") {
        const { startKey, endKey } = request.value;
        if (startKey[0] !== endKey[0]) fatal.push("a scan across key modes");
      }
      return true;
    },
    replace(response) {
      // With API V2, TiKV still serves V1 scans of TiDB's keys.
      const isOfTidb =
        response.type === "scan" && response.value.error?.abort.includes("API version");
      if (storage === "V2" && isOfTidb) return { type: "scan", value: {} };
      if (response.type === "rawGet" && response.value.error.includes("API version")) {
        return { type: "rawGet", value: otherVersion };
      }
      return hooks.replace?.(response) ?? null;
    },
    calls: {
      RawGetKeyTTL,
      ExchangeFacts: missing,
      SampanExportChunk: missing,
      ...hooks.calls,
    },
  });
  return { transport, fatal };
}

function isFatal({ type, value }: CommandRequest): boolean {
  switch (type) {
    case "scan":
      // TiKV allocates over 50 bytes for each entry of the limit.
      return value.limit > 2 ** 24;
    case "scanLock":
      return value.endKey.length > 0 && Buffer.compare(value.startKey, value.endKey) > 0;
    case "resolveLock":
      return value.startVersion === 0n && value.keys.length > 0;
    case "rawBatchPut":
      return value.cf === "lock" || (value.forCas && value.pairs.length === 0);
    case "rawBatchDelete":
      return value.forCas && value.keys.length === 0;
    default:
      return false;
  }
}
