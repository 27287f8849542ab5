// A mark stands for the entries that a project's recycle bin had when a client read it, so that a confirmed
// purge spares later ones. Wall clocks cannot tell them apart: they differ between registries, and all
// entries of a long deletion have the time of its start.

import type { Reader, Timestamp } from "@sampan/kv/txn";
import { oneSnapshot } from "../../../base/index.ts";
import { startTsIn } from "./keys.store.ts";
import { listedEntries } from "./records.store.ts";

export interface Mark {
  /** The start of the latest transaction that created one of the entries. */
  readonly untilTs: Timestamp;
  readonly count: number;
}

const idsPage = 1_000;

/** With `limitTs`, it covers only the entries whose transactions had started by then. */
export async function readMark(
  reader: Reader,
  projectId: number,
  limitTs?: Timestamp,
): Promise<Mark> {
  const range = listedEntries.range({ projectId });
  let [untilTs, count] = [0n, 0];
  for await (const page of listedEntries.idPages(oneSnapshot(reader), range, { limit: idsPage })) {
    for (const { id } of page) {
      const startTs = startTsIn(id);
      if (limitTs !== undefined && startTs > limitTs) continue;
      if (startTs > untilTs) untilTs = startTs;
      count += 1;
    }
  }
  return { untilTs, count };
}

/** Returns true if a deletion that began before the mark has committed after it. */
export async function isOutdated(reader: Reader, projectId: number, mark: Mark): Promise<boolean> {
  return (await readMark(reader, projectId, mark.untilTs)).count > mark.count;
}

export const markPattern = "^[0-9]{1,20}-[0-9]{1,15}$";

export const formatMark = ({ untilTs, count }: Mark): string => `${untilTs}-${count}`;

/** The text must match `markPattern`. */
export function parseMark(text: string): Mark {
  const [untilTs = "", count] = text.split("-");
  return { untilTs: BigInt(untilTs), count: Number(count) };
}
