// Recomputes the results of an older built-in scanner, one image at a time and outside the job queue, so
// that no scan waits for it. Only the result changes: the scan's status stays and no event is emitted.
// Each result names its scanner, so a pass that was interrupted continues with those that remain.

import { assert, errorMessage, IoError, ok } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import {
  isReadOnly,
  type Loop,
  loop,
  type Next,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import { type ManifestOf, type ScanResult, scanRecords } from "../../../content/index.ts";
import { findAncestors, mergeIndexSummaries } from "../reports/index-summaries.ts";
import type { ScannedPage } from "../scan-services.ts";
import { type BuiltInDeps, scanWithBuiltIn } from "../scans/built-in-scan.ts";
import { recomputeLease } from "./lease.store.ts";

/** The wait after a pass that could not run to its end. */
const retryMs = 5_000;
/** The next pass retries failures, and finds what an older process has written meanwhile. */
const passIntervalMs = 3_600_000;
/** After an image the pass rests for as long as the image took, within these bounds. */
const restMsMin = 50;
const restMsMax = 10_000;
const loadPollMs = 500;
const pageRecords = 256;

export function createRecomputeLoop(deps: BuiltInDeps): Loop {
  const { env, store } = deps;
  /** The pass that `prepare` has begun, and its first image. */
  let pass: { readonly images: AsyncIterator<ManifestOf>; readonly first: ManifestOf } | null =
    null;

  async function prepare(signal: AbortSignal): Promise<"take" | Next> {
    if (await isReadOnly(store)) return { waitMs: retryMs };
    const images = outdatedImages(deps, signal);
    const first = await images.next();
    pass = first.done ? null : { images, first: first.value };
    return pass === null ? {} : "take";
  }

  async function run(held: AbortSignal): Promise<Next> {
    assert(pass !== null, "a round of the recomputation was not prepared");
    const { images, first } = pass;
    const counts = { recomputed: 0, failed: 0 };
    env.log.info("recomputing the scan results of an older release");
    for (
      let next: IteratorResult<ManifestOf> = { value: first };
      !next.done;
      next = await images.next()
    ) {
      if (held.aborted || (await isReadOnly(store))) return { waitMs: retryMs };
      const startMs = env.clock.monotonic();
      try {
        await recompute(deps, next.value, held);
        counts.recomputed += 1;
      } catch (error) {
        if (held.aborted) return { waitMs: retryMs };
        counts.failed += 1;
        const fields = { ...next.value, error: errorMessage(error) };
        env.log.warn("cannot recompute a scan result; the old one stays in force", fields);
      }
      const tookMs = env.clock.monotonic() - startMs;
      await sleepUnlessAborted(env.clock, Math.min(Math.max(tookMs, restMsMin), restMsMax), held);
    }
    env.log.info("scan results recomputed", counts);
    return held.aborted ? { waitMs: retryMs } : {};
  }

  return loop({
    name: "recomputation of scan results",
    effects: "none",
    everyMs: passIntervalMs,
    retry: retryMs,
    roundMsMax: Number.POSITIVE_INFINITY,
    lease: { store, of: recomputeLease, prepare },
    run,
  });
}

async function* outdatedImages(deps: BuiltInDeps, signal: AbortSignal): AsyncGenerator<ManifestOf> {
  let after: ManifestOf | null = null;
  do {
    const query = { after, limit: pageRecords };
    const page: ScannedPage = await withSnapshot(deps.store, (it) => deps.reports.page(it, query));
    for (const { repository, digest, scan } of page.images) {
      if (await isOutdated(deps, scan.result)) yield { repository, digest };
    }
    after = page.next;
  } while (after !== null && !signal.aborted);
}

async function isOutdated({ builtIn }: BuiltInDeps, result: ScanResult): Promise<boolean> {
  if (result.feedRevision === null) return false;
  // A re-match by release 0.2.0 keeps the scanner's version, but drops the strict gaps.
  if (result.summary.strictGaps === undefined) return true;
  if (result.scanner.version === builtIn.version) return false;
  const { isOlderScanner } = await import("@sampan/scanner/coverage");
  return isOlderScanner(result.scanner.version, builtIn.version);
}

async function recompute(deps: BuiltInDeps, image: ManifestOf, signal: AbortSignal): Promise<void> {
  const { clock } = deps.env;
  const { store } = deps;
  const { result, write } = await scanWithBuiltIn(deps, image, {
    signal,
    log: () => undefined,
    async waitFor(loader, { ecosystems, optional }) {
      const sinceMs = clock.now();
      while ((await loader.requestLoads(ecosystems, sinceMs, optional)).length > 0) {
        await clock.sleep(loadPollMs, signal);
      }
    },
  });
  const stored = await runTransaction<null, never>(store, async (transaction) => {
    const record = await scanRecords.get(transaction, image);
    // The image may have been deleted or scanned again meanwhile.
    if (record?.type !== "image" || record.result === null) return ok(null);
    if (!(await isOutdated(deps, record.result))) return ok(null);
    scanRecords.put(transaction, image, { ...record, result });
    await write(transaction);
    return ok(null);
  });
  if (!stored.ok) throw new IoError("io", `cannot store the result: ${stored.error.code}`);
  const indexes = await withSnapshot(store, (reader) => findAncestors(reader, image));
  await mergeIndexSummaries(store, deps.reports, indexes);
}
