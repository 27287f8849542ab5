// Removes the parts of logs that no backup needs. It takes no lock: a reader's lock keeps its backup, and
// with that the segments after it.

import { listBackups, listFolders } from "../catalog.ts";
import { type Destination, removeEach } from "../destinations/destination.ts";
import { listLocks } from "../locks.ts";
import { type Head, headPath, listLogIds, readHead, witnessPath } from "./head.ts";
import { parseSegmentPath, segmentPath, segmentsFolder } from "./segments.ts";

export async function pruneLogs(destination: Destination, signal: AbortSignal): Promise<void> {
  async function* segments(
    id: bigint,
    isUnused: (path: string) => boolean,
  ): AsyncGenerator<string> {
    for await (const path of destination.list(segmentsFolder(id))) {
      signal.throwIfAborted();
      if (isUnused(path)) yield path;
    }
  }

  const ids = await listLogIds(destination);
  for (const [index, id] of ids.entries()) {
    const nextId = ids[index + 1];
    // The head is read before the backups are listed, so that a new base never looks deleted.
    const { head } = await readHead(destination, id);
    if (head === null) {
      if (await mayHaveBase(destination, id, nextId)) continue;
    } else {
      const first = await firstNeeded(destination, head, nextId === undefined);
      if (first !== null) {
        await removeEach(
          destination,
          segments(id, (path) => isUnused(head, first, path)),
        );
        continue;
      }
    }
    await removeEach(
      destination,
      segments(id, () => true),
    );
    await destination.remove(witnessPath(id));
    await destination.remove(headPath(id));
  }
}

/** Returns the number of the first segment to keep, or null if the whole log can go. */
async function firstNeeded(
  destination: Destination,
  head: Head,
  isNewest: boolean,
): Promise<number | null> {
  const folders = await listFolders(destination);
  const stored = new Set(folders.filter(({ hasManifest }) => hasManifest).map(({ id }) => id));
  const bases = head.bases.filter(({ id }) => stored.has(id));
  if (bases.length > 0) return Math.min(...bases.map(({ firstSegment }) => firstSegment));
  // A running log is about to get a base.
  return isNewest && (await listLocks(destination)).some(({ mode }) => mode === "log") ? 1 : null;
}

function isUnused(head: Head, first: number, path: string): boolean {
  const segment = parseSegmentPath(path);
  if (segment === null) return false;
  // A run that has been replaced will never commit the segments that the head does not count.
  const isReplaced = segment.run < (head.runs.at(-1)?.id ?? 0n);
  return segment.number < first || (isReplaced && path !== segmentPath(head, segment.number));
}

/** An unreadable head may yet be repaired from a copy, or be read by a newer release. */
async function mayHaveBase(destination: Destination, id: bigint, nextId: bigint | undefined) {
  if (nextId === undefined) return true;
  return (await listBackups(destination)).some((backup) => {
    if (backup.status !== "complete") return backup.status === "unreadable";
    const timestamp = BigInt(backup.origin.timestamp);
    return id < timestamp && timestamp < nextId;
  });
}
