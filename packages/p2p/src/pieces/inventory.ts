// Lists a piece cache on disk without opening it, so its node may be running.

import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { errorCode } from "@sampan/env";
import { type Digest, pieceBytes } from "@sampan/oci/model";
import { parseSwarmId } from "../wire/file-id.ts";
import { parseJournal } from "./journal.ts";

export interface InventoryEntry {
  readonly digest: Digest;
  readonly bytes: number;
  /** The size of the stored pieces. */
  readonly storedBytes: number;
  readonly isComplete: boolean;
  /** When the node last wrote or closed the entry. */
  readonly usedMs: number;
}

/** Entries that are being created or deleted are skipped. */
export async function readInventory(directory: string): Promise<InventoryEntry[]> {
  const entries: InventoryEntry[] = [];
  for (const name of await readdir(directory)) {
    const digest = parseSwarmId(name.replace(/^(\w+)-(\w+)\.notes$/, "$1:$2"));
    if (!digest.ok) continue;
    const path = join(directory, name);
    try {
      const journal = parseJournal(await readFile(path));
      if (journal === null) continue;
      const { bytes, proved: isComplete } = journal;
      const storedBytes = Math.min(bytes, journal.pieces.size * pieceBytes(bytes));
      const usedMs = (await stat(path)).mtimeMs;
      entries.push({ digest: digest.value, bytes, storedBytes, isComplete, usedMs });
    } catch (error) {
      if (errorCode(error) !== "ENOENT") throw error;
    }
  }
  return entries;
}
