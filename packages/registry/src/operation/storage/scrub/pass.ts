// Continues a pass of the scrub: one task verifies the records in order, and another saves its position.

import { RateLimiter, unlessAborted } from "@sampan/env/async";
import { streamBlobBody, whileRenewing, withSnapshot } from "../../../base/index.ts";
import {
  addSuspects,
  listStored,
  type StoredRecord,
  type VerificationDeps,
  verifyStored,
} from "../../../content/index.ts";
import { currentPass, type Pass, plan, type ScrubSettings, withProgress } from "./scrub.core.ts";
import { changeScrub, type ScrubRecordDeps } from "./scrub.store.ts";

export interface ScrubDeps extends Required<VerificationDeps>, Pick<ScrubRecordDeps, "env"> {
  /** Names this process among those that share the store. */
  readonly instance: string;
}

const saveMs = 5_000;
/** A record can hold a manifest of 256 KiB. */
const recordsPage = 64;
/** Each record counts as this many more bytes, so that the rate also limits requests. */
const recordCostBytes = 64 * 1024;
/** An outage pauses the pass, but one object that stays unavailable is skipped after ten minutes. */
const retryMs = 30_000;
const triesMax = 20;

/** Returns when the pass has finished or been replaced, or the rate or the holder has changed. */
export async function continuePass(
  deps: ScrubDeps,
  { pass, settings }: { readonly pass: Pass; readonly settings: ScrubSettings },
  shutdown: AbortSignal,
): Promise<void> {
  const { env, instance } = deps;
  const limiter = new RateLimiter(env.clock, settings.bytesPerSecond);
  let progress = pass;

  async function verifyAll(signal: AbortSignal): Promise<true> {
    for (;;) {
      const page = { after: progress.after, limit: recordsPage };
      const records = await withSnapshot(deps.store, (reader) => listStored(reader, page));
      for (const record of records) {
        const result = await verify({ ...deps, limiter, signal }, record, pass.depth);
        progress = {
          ...progress,
          after: record.position,
          checked: progress.checked + 1,
          bytes: progress.bytes + record.bytes,
          ...(result !== "intact" && { [result]: progress[result] + 1 }),
        };
      }
      if (records.length < recordsPage) return true;
    }
  }

  const isThisPass = (other: Pass | null) =>
    other?.startedMs === pass.startedMs &&
    other.reason === pass.reason &&
    other.depth === pass.depth;

  function save(step: "running" | "stopped" | "finished") {
    return changeScrub(deps, ({ state, nowMs }) => {
      if (state.holder !== instance || !isThisPass(currentPass(state))) return null;
      const next = withProgress(state, progress, step === "finished" ? nowMs : null);
      return { ...next, holder: step === "running" ? instance : null, beat: state.beat + 1 };
    });
  }

  async function renew(): Promise<boolean> {
    const saved = await save("running");
    return (
      saved?.settings.bytesPerSecond === settings.bytesPerSecond && plan(saved) === saved.state
    );
  }

  const isFinished = await whileRenewing(env.clock, { everyMs: saveMs, renew }, shutdown, (held) =>
    // A blob store that hangs must not hold up a shutdown.
    unlessAborted(verifyAll(held), held).catch((error: unknown) => {
      if (!held.aborted) throw error;
      return false;
    }),
  );
  await save(isFinished ? "finished" : "stopped");
  const { reason, depth, checked, damaged, skipped } = progress;
  if (isFinished) env.log.info("finished a scrub", { reason, depth, checked, damaged, skipped });
}

async function verify(
  deps: ScrubDeps & { readonly limiter: RateLimiter; readonly signal: AbortSignal },
  record: StoredRecord,
  depth: Pass["depth"],
): Promise<"intact" | "damaged" | "skipped"> {
  const { env, limiter, signal } = deps;
  const hash: ScrubDeps["hash"] = (body, algorithm) => {
    const open = async () => limiter.throttle(streamBlobBody(body), signal);
    const bytes =
      body.type === "file"
        ? body.end - body.start
        : body.type === "bytes"
          ? body.bytes.length
          : body.bytes;
    return deps.hash({ type: "stream", open, bytes }, algorithm);
  };
  limiter.spend(recordCostBytes);
  await env.clock.sleep(Math.ceil(limiter.debtMs()), signal);
  for (let tries = 1; ; tries += 1) {
    const fault = await verifyStored(
      { ...deps, hash },
      record,
      depth === "full" ? "digest" : "access",
    );
    signal.throwIfAborted();
    if (fault === null) return "intact";
    const fields = { digest: record.digest, detail: fault.detail };
    if (fault.isTransient !== true) {
      if (!record.isDamaged) env.log.warn("the scrub found damaged content", fields);
      return "damaged";
    }
    if (tries === 1) env.log.warn("the scrub cannot read stored content", fields);
    if (tries === triesMax || fault.isDenied === true) return "skipped";
    // The health check then reports the empty blob store.
    if (fault.damage === "missing")
      await addSuspects(env, deps.store, [{ position: record.position }]);
    await env.clock.sleep(retryMs, signal);
  }
}
