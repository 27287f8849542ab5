// The store's entry points for `br restore point`. The code behind them is loaded on first use.

import type { Env } from "@sampan/env";
import { logRestoreBarriers, logRestoreHoldMs } from "../../core/restore-barriers.ts";
import type { ImportSST } from "../../proto/import-sstpb.ts";
import type { Handlers } from "../../rpc/handlers.ts";
import type { Admission } from "../admission.ts";
import type { Command, RequestOf } from "../commands.ts";
import type { StoreMode } from "../key-mode/store-mode.ts";
import type { PlacementDriver } from "../placement.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";
import type { LogRestorer } from "./log-restorer.ts";
import { finishReplay } from "./restore-hold.ts";
import { clearCheckedMark, recordResult } from "./restore-result.ts";
import { restoreCallsOf } from "./restore-writer.ts";
import type { RestorerDeps } from "./restorer.ts";

/** TiDB's records of databases and tables start with this, encoded or not. */
const schemaPrefix = Buffer.from("mDB");
const txnWrite = { mode: "transactional", isWrite: true } as const;

export function logRestoreHandlers(
  env: Env,
  deps: RestorerDeps,
): Handlers<typeof ImportSST.methods> {
  let restorer: Promise<LogRestorer> | null = null;
  return {
    async Apply(request, call) {
      restorer ??= import("./log-restorer.ts").then(
        ({ LogRestorer }) => new LogRestorer(env, deps),
      );
      return (await restorer).apply(request, call.signal);
    },
    // BR sends this once every file is applied.
    async ClearFiles() {
      await recordResult(deps.placement);
      await finishReplay(deps.placement);
      return {};
    },
  };
}

/** BR calls this before and after each run. Enabling GC also gives up a log restore that has failed. */
export async function setGcEnabled(placement: PlacementDriver, isEnabled: boolean): Promise<void> {
  const calls = restoreCallsOf(placement);
  if (isEnabled) {
    for (const id of Object.values(logRestoreBarriers)) await calls.releaseSafePoint(id);
    return;
  }
  await calls.holdSafePoint(logRestoreBarriers.setting, logRestoreHoldMs);
  await clearCheckedMark(placement);
}

/** Takes BR's schema records (schema-puts.ts) out of the raw commands of a transactional cluster. */
export function withSchemaPuts<Raw extends { readonly rawBatchPut: Command<"rawBatchPut"> }>(
  raw: Raw,
  scheduler: TxnScheduler,
  { admission, keyMode }: { readonly admission: Admission; readonly keyMode: StoreMode },
): Raw {
  const isSchema = ({ cf, pairs }: RequestOf<"rawBatchPut">): boolean =>
    (cf === "write" || cf === "default") &&
    keyMode.apiVersion === "v1" &&
    keyMode.hasVersions &&
    pairs.every(({ key }) => schemaPrefix.equals(key.subarray(0, schemaPrefix.length)));
  const rawBatchPut: Command<"rawBatchPut"> = (request, call) => {
    if (!isSchema(request)) return raw.rawBatchPut(request, call);
    const put = async () => (await import("./schema-puts.ts")).putSchemaRecords(scheduler, request);
    return admission.admit<Awaited<ReturnType<typeof put>>>(
      txnWrite,
      request.context,
      (error) => ({ error }),
      put,
    );
  };
  return { ...raw, rawBatchPut };
}
