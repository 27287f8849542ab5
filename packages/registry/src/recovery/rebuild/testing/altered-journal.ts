// Hides facts of the journal from its readers, so that the simulation can show that it needs them.

import type { BlobStore } from "../../../base/blobs/blobs.ts";
import { overriding } from "../../../base/blobs/overriding.ts";
import type { StoredEntry } from "../../journal/entries.core.ts";
import { decodeFile, decodeRow, encodeFile, encodeRow, type Line } from "../../journal/format.ts";

/** Returns the entry that readers get, or null to hide it. */
export type Alteration = (entry: StoredEntry) => StoredEntry | null;

export function withAlteredJournal(blobs: BlobStore, alter: Alteration): BlobStore {
  const sideFiles = overriding(blobs.sideFiles, {
    async write(folder, name, bytes) {
      const isPart = folder === "journal" && !name.endsWith(".index.gz");
      const file = isPart ? decodeFile<Line>(name, bytes) : null;
      if (file === null) return blobs.sideFiles.write(folder, name, bytes);
      const lines = file.lines.map(decodeRow).flatMap(({ run, entry }) => {
        const altered = alter(entry);
        return altered === null ? [] : encodeRow({ run, entry: altered });
      });
      return blobs.sideFiles.write(folder, name, encodeFile(name, lines, file.header));
    },
  });
  return overriding(blobs, { sideFiles });
}
