// Brings one ecosystem up to date: chooses between the changed records and a full load, and
// downloads and checks everything before the caller sees the first record.

import { tmpdir } from "node:os";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import { ScanError } from "../model.ts";
import { type Changes, downloadRecords, listChanges } from "./changes.ts";
import { type Converted, convertInput } from "./converter.ts";
import { createDirectorySource } from "./directory-source.ts";
import { findExportTime } from "./export-time.ts";
import {
  type FeedPosition,
  type FeedProgress,
  type FeedRecord,
  type FeedUpdate,
  type ReadStored,
  recordFormatOf,
} from "./feed-update.ts";
import { createHttpSource } from "./http-source.ts";
import { Lanes } from "./lanes.ts";
import { joinSkipped, type Skipped } from "./skipped.ts";
import type { Source, Transfer } from "./source.ts";
import { Spool } from "./spool.ts";

export interface FeedOptions {
  /** An HTTP or HTTPS URL, or the path of a directory. */
  readonly location: string;
  /** Where downloads and converted records wait. Default: the system's temporary directory. */
  readonly spoolDirectory?: string | undefined;
}

export interface UpdateRequest {
  readonly ecosystem: string;
  /** The position of the last update, or null to read everything. */
  readonly since: FeedPosition | null;
  readonly signal: AbortSignal;
  /** Returns the modification time of each stored record, or null if it is not stored. */
  storedTimes(ids: readonly string[]): Promise<(number | null)[]>;
  /** With it, a full load parses only the records that differ from the stored ones. */
  readonly readStored?: ReadStored;
  onProgress(progress: FeedProgress): void;
  /** Stores the update, which is valid only during this call. */
  apply(update: FeedUpdate): Promise<void>;
}

export interface Feed {
  /**
   * Returns false if the feed does not have the ecosystem. If the feed is damaged or unreachable,
   * throws a `ScanError` without calling `apply`. Several ecosystems may be updated at once: the
   * feed limits the memory that they need together.
   */
  update(request: UpdateRequest): Promise<boolean>;
}

/** A record can appear in the export some time after its modification time. */
const overlapMs = 24 * 3_600_000;
/** With more changed records than this, one download of the archive is cheaper. */
const changedRecordsMax = 2_000;
/** Only a full load notices a record that has left the ecosystem. */
const fullLoadIntervalMs = 7 * 24 * 3_600_000;
/** An archive counts as damaged if it has more unusable records than this, and than usable ones. */
const oddRecordsMax = 100;

export function createFeed(env: Env, { location, spoolDirectory }: FeedOptions): Feed {
  const threads = new Lanes();
  const memory = memoryBudget(env);
  const writers = new Lanes();
  return {
    async update(request) {
      const { signal, onProgress } = request;
      const source = /^https?:\/\//i.test(location)
        ? createHttpSource(env, location)
        : createDirectorySource(location);
      const spool = new Spool(env, spoolDirectory ?? tmpdir());
      const run = {
        source,
        request,
        nowMs: env.clock.now(),
        spool,
        threads,
        memory,
        signal,
        onProgress,
      };
      try {
        const update = await prepare(run).catch((error: unknown) => {
          signal.throwIfAborted();
          const isInputOrIo = error instanceof ScanError || errorCode(error) !== null;
          throw isInputOrIo ? new ScanError(errorMessage(error), { cause: error }) : error;
        });
        if (update !== null) await writers.run(update.bytes, () => request.apply(update));
        return update !== null;
      } finally {
        source.close();
        await spool.close();
      }
    },
  };
}

interface Run extends Transfer {
  readonly source: Source;
  readonly request: UpdateRequest;
  readonly nowMs: number;
}

interface Prepared extends Omit<FeedUpdate, "exportedMs"> {
  readonly bytes: number;
}

async function prepare(run: Run): Promise<(Prepared & FeedUpdate) | null> {
  const { source, request, nowMs, signal } = run;
  const found = await source.stat(request.ecosystem, signal);
  if (found === null) return null;
  const prepared = await prepareRecords(run, found.version);
  return { ...prepared, exportedMs: await findExportTime(source, { ...found, nowMs }, signal) };
}

async function prepareRecords(run: Run, version: string | null): Promise<Prepared> {
  const { source, request, nowMs } = run;
  const { ecosystem, since } = request;
  if (
    since === null ||
    since.source !== source.name ||
    since.recordFormat !== recordFormatOf(ecosystem)
  ) {
    return prepareFull(run, version);
  }
  const isSameArchive = version !== null && version === since.version;
  const isReloadDue = source.isLocal || Math.abs(nowMs - since.fullLoadMs) >= fullLoadIntervalMs;
  if (!isSameArchive && isReloadDue) return prepareFull(run, version);

  const query = { afterMs: since.newestMs - overlapMs, storedTimes: request.storedTimes };
  const changes = await listChanges(source, ecosystem, query, run.signal);
  if (!isSameArchive && (changes === null || changes.records.length > changedRecordsMax)) {
    return prepareFull(run, version);
  }
  const { converted, skipped, isComplete, missingMs } = await fetchRecords(run, changes);
  // A copy often has the archive and the list, but not the files of single records. A record that
  // was already missing at the last update is no reason to download the archive again.
  const mayBeInArchive = !isComplete || missingMs > since.newestMs;
  const hasNoFiles = missingMs > 0 && converted.every(({ count }) => count === 0);
  if (!isSameArchive && (mayBeInArchive || hasNoFiles)) return prepareFull(run, version);
  const newestMs = newestOf(since.newestMs, isComplete ? converted : [], nowMs);
  return updateOf(converted, skipped, false, { ...since, newestMs });
}

async function prepareFull(run: Run, version: string | null): Promise<Prepared> {
  const { source, request, nowMs } = run;
  const { ecosystem, since } = request;
  const readStored = since === null ? null : request.readStored;
  const all = await convertInput(ecosystem, await source.all(ecosystem, run), run, readStored);
  checkUsable(all);
  const archiveMs = newestOf(0, [all], nowMs);
  // The archive can be older than records that an earlier update stored. Without the newer
  // records, the full load would remove them until the next update.
  const changes = await listChanges(source, ecosystem, { afterMs: archiveMs }, run.signal);
  // The list also names the archive's skipped records, which must not be counted twice.
  const records = changes?.records.filter(({ id }) => all.ids.get(id) !== "skipped") ?? [];
  const { converted, skipped, isComplete } = await fetchRecords(
    run,
    changes && { ...changes, records },
  );
  return updateOf([...converted, all], skipped, true, {
    source: source.name,
    format: 1,
    recordFormat: recordFormatOf(ecosystem),
    version,
    fullLoadMs: nowMs,
    newestMs: newestOf(archiveMs, isComplete ? converted : [], nowMs),
  });
}

/** An ecosystem that is empty, or mostly unreadable, would make images look clean. */
function checkUsable({ count, unchanged, skipped }: Converted): void {
  const usable = count + unchanged;
  if (usable > 0 && skipped.count <= Math.max(oddRecordsMax, usable)) return;
  if (skipped.count === 0) throw new ScanError("it has no records");
  const example = `${skipped.ids[0]}: ${skipped.reasons[0]}`;
  throw new ScanError(`${skipped.count} of its records cannot be used, such as ${example}`);
}

interface Fetched {
  readonly converted: readonly Converted[];
  /** The lines of the list and the records that did not reach the converter. */
  readonly skipped: readonly Skipped[];
  readonly isComplete: boolean;
  readonly missingMs: number;
}

async function fetchRecords(run: Run, changes: Changes | null): Promise<Fetched> {
  if (changes === null || changes.records.length === 0) {
    return {
      converted: [],
      skipped: changes ? [changes.skipped] : [],
      isComplete: true,
      missingMs: 0,
    };
  }
  const { ecosystem } = run.request;
  const downloaded = await downloadRecords(run.source, ecosystem, changes.records, run);
  return {
    converted: [await convertInput(ecosystem, downloaded.input, run)],
    skipped: [changes.skipped, downloaded.skipped],
    isComplete: changes.isComplete && downloaded.isComplete,
    missingMs: downloaded.missingMs,
  };
}

/** A record that is dated in the future must not hide the changes before that date. */
function newestOf(knownMs: number, parts: readonly Converted[], nowMs: number): number {
  return Math.min(nowMs, Math.max(knownMs, ...parts.map(({ newestMs }) => newestMs)));
}

/** If an id is in several parts, the first part wins. */
function updateOf(
  parts: readonly Converted[],
  unfetched: readonly Skipped[],
  isFull: boolean,
  position: FeedPosition,
): Prepared {
  const skipped = joinSkipped([...parts.map((part) => part.skipped), ...unfetched]);
  return {
    isFull,
    position,
    bytes: parts.reduce((sum, { bytes }) => sum + bytes, 0),
    count: parts.reduce((sum, { count }) => sum + count, 0),
    skipped: skipped.ids,
    skipReasons: skipped.reasons,
    skippedCount: skipped.count,
    has: (id) => parts.some(({ ids }) => ids.get(id) !== null),
    async *pages(): AsyncGenerator<FeedRecord[]> {
      for (const [index, part] of parts.entries()) {
        const earlier = parts.slice(0, index);
        for await (const page of part.pages()) {
          yield page.filter(({ id }) => !earlier.some(({ ids }) => ids.get(id) === "usable"));
        }
      }
    },
  };
}
