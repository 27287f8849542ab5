// Reads the records as of one timestamp: those of a backup, merged with the log after it. The result is
// what a full backup at that timestamp would have had, so it is restored and resumed like one.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { requireBackups } from "../catalog.ts";
import type { Destination } from "../destinations/destination.ts";
import { type BackupReader, type OpenOptions, openBackup } from "../reader.ts";
import type { Item, RecordItem } from "../source.ts";
import { DeletedRanges } from "./deleted-ranges.ts";
import { type TimeRange, unlockHead } from "./head.ts";
import { cutAt, type LogCatalog, listLogs, mergeRanges, type Span } from "./ranges.ts";
import {
  rangeDeletionOf,
  readSegments,
  recordOf,
  runOf,
  timestampOf,
  type Version,
  versionsIn,
} from "./segments.ts";
import { mergeSorted, Sorter } from "./sorter.ts";

export interface PointOptions extends OpenOptions {
  readonly to: bigint | "latest";
  /** True if `to` was computed from a time of day. */
  readonly isTimeOfDay?: boolean;
  readonly onSegment?: (count: number) => void;
  /** The memory for sorting the log. */
  readonly sortBytes?: number;
}

/** `backup` and `origin` describe the backup that it builds on. */
export interface PointReader extends BackupReader {
  readonly timestamp: bigint;
  /** The source's newest description. */
  readonly description: Uint8Array;
}

/** The time is outside the logs, or a file that it needs is missing or damaged. */
export class NotRestorable extends IoError {
  /** The times that can be restored, as far as the files have been read. */
  readonly ranges: readonly TimeRange[];

  constructor(cause: string, spans: readonly TimeRange[]) {
    super("refused", cause);
    this.ranges = mergeRanges(spans);
  }
}

/** It and `items` throw `NotRestorable`. The first call of `items` reads the log before it yields. */
export async function openPoint(
  env: Env,
  destination: Destination,
  options: PointOptions,
  signal: AbortSignal,
): Promise<PointReader> {
  await requireBackups(destination);
  const catalog = await listLogs(destination);
  if (catalog === null) throw new NotRestorable(`${destination.name} has no continuous backup`, []);
  const { spans } = catalog;
  const { base, log, to } = chooseSpan(catalog, options);
  const { passphrase = null } = options;
  const reader = await openBackup(env, destination, { id: base.id, passphrase }, signal);
  const { keys, description } = await unlockHead(log, passphrase).catch(async (error: unknown) => {
    await reader.close();
    throw error;
  });
  const sorter = new Sorter(options.sortBytes);
  const deleted = new DeletedRanges();

  async function sortLog(): Promise<void> {
    if (to === base.timestamp) return;
    const open = { destination, head: log.head, keys };
    let through = 0n;
    for await (const segment of readSegments(open, base.firstSegment)) {
      signal.throwIfAborted();
      const { number } = segment;
      if ("problem" in segment)
        throw new NotRestorable(segment.problem, cutAt(spans, { log, number, through }));
      const end = runOf(log.head, number)?.end ?? to;
      const isWanted = (at: bigint): boolean => base.timestamp < at && at <= to && at <= end;
      for await (const versions of versionsIn(open, segment)) {
        const ofRecords: Version[] = [];
        for (const version of versions.filter((each) => isWanted(timestampOf(each)))) {
          const deletion = rangeDeletionOf(version);
          if (deletion === null) ofRecords.push(version);
          else deleted.add(deletion);
        }
        await sorter.add(ofRecords);
      }
      options.onSegment?.(number - base.firstSegment + 1);
      through = segment.through;
      if (through >= to) return;
    }
  }

  async function* baseRecords(others: Item[]): AsyncGenerator<RecordItem[]> {
    try {
      for await (const items of reader.items()) {
        others.push(...items.filter((item) => item.type !== "record"));
        yield items.filter((item) => item.type === "record");
      }
    } catch (error) {
      if (errorCode(error) !== "corrupt") throw error;
      const rest = spans.filter((span) => span.base !== base);
      const older = rest.findLast((span) => contains(span, to));
      const remedy = older === undefined ? "" : ` with --backup ${older.base.id}`;
      throw new NotRestorable(`${errorMessage(error)}${remedy}`, rest);
    }
  }

  let sorting: Promise<void> | undefined;
  return {
    ...reader,
    chunks: undefined,
    timestamp: to,
    description,
    async *items() {
      sorting ??= sortLog();
      await sorting;
      const others: Item[] = [];
      const records = deleted.filter(baseRecords(others), () => base.timestamp);
      const versions = deleted.filter(sorter.sorted(), timestampOf);
      yield* mergeSorted(records, versions, (_, version) => recordOf(version));
      yield others;
    },
    close: () => sorter.close().finally(() => reader.close()),
  };
}

/** Returns the span of the newest backup that fits, ending at the wanted time. */
function chooseSpan({ spans, problems, newer }: LogCatalog, options: PointOptions): Span {
  if (options.to === "latest" && newer !== null) throw new NotRestorable(newer, spans);
  const to = options.to === "latest" ? (spans.at(-1)?.to ?? 0n) : options.to;
  const fitting = spans.filter((span) => contains(span, to));
  if (fitting.length === 0) {
    const isInGap = spans.some((span) => span.to < to) && spans.some((span) => span.from > to);
    const cause = isInGap ? "the log has a gap at that time" : "it is outside the log";
    throw new NotRestorable([cause, ...problems].join("; "), spans);
  }
  const span = fitting.findLast(({ base }) => base.id === (options.id ?? base.id));
  if (span === undefined) {
    throw new NotRestorable(
      `no log leads there from backup ${options.id}; leave out --backup`,
      spans,
    );
  }
  const wrong = spans
    .flatMap(({ log }) => log.head.wrongClock)
    .find((range) => contains(range, to));
  if (options.isTimeOfDay === true && wrong !== undefined) {
    const cause = `the timestamps from ${wrong.from} to ${wrong.to} were ahead of the clock`;
    throw new NotRestorable(`${cause}; give a timestamp or "latest" instead of a time`, spans);
  }
  return { ...span, to };
}

function contains({ from, to }: TimeRange, timestamp: bigint): boolean {
  return from <= timestamp && timestamp <= to;
}
