// Checks, for a restore, that a log has all its metadata files. BR restores whichever ones it finds.

import { IoError } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import { earliest, latest, physicalMs, type Timestamp } from "../../core/index.ts";
import type { LogStorage } from "../backup/storage.ts";
import { metadataBytesMax, readCheckpoint, readLogStart } from "./log-bounds.ts";
import {
  type ChainFile,
  digestOf,
  type Link,
  metadataFolder,
  metadataName,
  parseMetadataName,
} from "./log-chain.ts";
import { parseLogFileName } from "./log-file.ts";
import { readWhole } from "./whole-files.ts";

/** The commits above `startTs`, up to `restoreTs`. */
export interface RestoreSpan {
  readonly startTs: Timestamp;
  readonly restoreTs: Timestamp;
}

/** Commits above `floorTs`, up to `maxTs`, may be lost. */
export interface Gap {
  readonly floorTs: Timestamp;
  readonly maxTs: Timestamp;
  readonly cause: string;
}

interface Survey {
  readonly firstTs: Timestamp;
  readonly lastTs: Timestamp;
  readonly gaps: readonly Gap[];
}

const readsAtOnce = 16;
const rangesShownMax = 4;
/** The files since the start of a restore are listed in memory. A busy store writes 9,000 a day. */
const filesMax = 2_000_000;

/**
 * Throws `corrupt` or `invalid`, with the ranges that can be restored, unless the log is complete for the
 * span. A log that TiKV wrote has no proof, and passes.
 */
export async function checkLog(storage: LogStorage, span: RestoreSpan): Promise<void> {
  const survey = await surveyLog(storage, span);
  if (survey === null) return;
  const gap = survey.gaps.find(({ floorTs }) => floorTs < span.restoreTs);
  if (gap !== undefined) {
    throw new IoError("corrupt", `the log is incomplete: ${gap.cause}; ${describeRanges(survey)}`);
  }
  if (span.restoreTs > survey.lastTs) {
    const cause = `no intact checkpoint file reaches ${describeTime(span.restoreTs)}`;
    throw new IoError("invalid", `${cause}; ${describeRanges(survey)}`);
  }
}

/** Returns a clause with the ranges that can be restored without the named log file. */
export async function explainDamage(
  storage: LogStorage,
  span: RestoreSpan,
  name: string,
): Promise<string> {
  const gap = gapOfLogFile(name, name);
  const survey = gap === null ? null : await surveyLog(storage, span);
  if (gap === null || survey === null) return "restore to a time before this file's first entry";
  return describeRanges({ ...survey, gaps: [...survey.gaps, gap] });
}

/** Returns null if the file is not Sampan's. */
export function gapOfLogFile(name: string, cause: string): Gap | null {
  const file = parseLogFileName(name);
  return file && { floorTs: file.minTs - 1n, maxTs: file.maxTs + 1n, cause };
}

/** Finds the gaps after the start of the span. Returns null if no file is Sampan's. */
export async function surveyLog(storage: LogStorage, span: RestoreSpan): Promise<Survey | null> {
  // The checkpoint is read first, because a running task adds files.
  const checkpoint = await readCheckpoint(storage);
  // For long values, BR asks for a start that is earlier than that of the restore.
  const firstTs = latest(span.startTs, await readLogStart(storage));
  const files = await listChainFiles(storage, firstTs);
  if (checkpoint === null)
    return files.length === 0 ? null : { firstTs, lastTs: firstTs, gaps: [] };

  const chains = checkpoint.heads.map((head) => walkChain(head, files, firstTs));
  const gaps = chains.flatMap((chain) => chain.gaps);
  if (checkpoint.sinceTs > firstTs) {
    const cause = "the checkpoint files of an earlier task are lost";
    gaps.push({ floorTs: firstTs, maxTs: checkpoint.sinceTs, cause });
  }
  const needed = chains
    .flatMap(({ found }) => found)
    .filter((file) => file.floorTs < span.restoreTs);
  await forEachConcurrently(needed, readsAtOnce, async (file) => {
    const name = metadataName(file);
    const content = await readWhole(storage, name, metadataBytesMax);
    if (content !== null && digestOf(content) === file.digest) return;
    gaps.push({ ...file, cause: `the file ${name} is damaged` });
  });
  return { firstTs, lastTs: checkpoint.checkpointTs, gaps };
}

/** Returns the files with commits above `firstTs`, the highest sequence numbers first. */
async function listChainFiles(storage: LogStorage, firstTs: Timestamp): Promise<ChainFile[]> {
  const files: ChainFile[] = [];
  for await (const name of storage.list(metadataFolder)) {
    const file = parseMetadataName(name);
    if (file === null || file.maxTs <= firstTs || files.push(file) <= filesMax) continue;
    const remedy = "restore from a later full backup";
    throw new IoError("invalid", `the log has more than ${filesMax} files to check; ${remedy}`);
  }
  return files.sort((a, b) => b.sequence - a.sequence);
}

/** Follows a chain back to `firstTs`. After a missing file, it continues at the next one that exists. */
function walkChain(
  head: ChainFile,
  files: readonly ChainFile[],
  firstTs: Timestamp,
): { readonly found: readonly ChainFile[]; readonly gaps: readonly Gap[] } {
  const found: ChainFile[] = [];
  const gaps: Gap[] = [];
  let wanted: Link & { readonly sequence: number } = head;
  const addGap = (floorTs: Timestamp): void => {
    const file = `number ${wanted.sequence} of store ${head.storeId}`;
    const cause = `the file ${metadataFolder}${wanted.maxTs}-*.meta (${file}) is missing`;
    gaps.push({ floorTs, maxTs: wanted.maxTs, cause });
  };
  for (const file of files) {
    if (wanted.maxTs <= firstTs) break;
    if (file.storeId !== head.storeId) continue;
    if (file.sequence < wanted.sequence) addGap(file.floorTs);
    else if (file.digest !== wanted.digest) continue;
    found.push(file);
    wanted = { ...file.previous, sequence: file.sequence - 1 };
  }
  if (wanted.maxTs > firstTs) addGap(firstTs);
  return { found, gaps };
}

/** The first range begins at the start of the survey, and may be empty. */
export function restorableRanges({ firstTs, gaps, lastTs }: Survey): RestoreSpan[] {
  const sorted = gaps.toSorted((a, b) => Number(a.floorTs - b.floorTs));
  const ranges: RestoreSpan[] = [];
  let fromTs = firstTs;
  for (const { floorTs, maxTs } of [...sorted, { floorTs: lastTs, maxTs: lastTs }]) {
    const toTs = latest(firstTs, earliest(floorTs, lastTs));
    if (ranges.length === 0 || fromTs < toTs) ranges.push({ startTs: fromTs, restoreTs: toTs });
    fromTs = latest(fromTs, maxTs);
  }
  return ranges;
}

function describeRanges(survey: Survey): string {
  const [first, ...later] = restorableRanges(survey).map(
    ({ restoreTs, startTs }) => `from ${describeTime(startTs)} to ${describeTime(restoreTs)}`,
  );
  const shown = later.slice(1 - rangesShownMax).join(" or ");
  return `the log can be restored ${first}${shown && `, or with a later full backup ${shown}`}`;
}

function describeTime(timestamp: Timestamp): string {
  return `${timestamp} (${new Date(physicalMs(timestamp)).toISOString()})`;
}
