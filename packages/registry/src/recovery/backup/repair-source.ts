// Offers the destination of the scheduled backups as a source for repairs.

import { readable } from "../../base/index.ts";
import { manifestContents, type RepairSource } from "../../content/index.ts";
import type { BackupHost } from "./reading.ts";

export function createBackupRepairSource(host: BackupHost | undefined): RepairSource {
  return {
    name: "backup",
    async *candidates({ kind, digest }, signal) {
      const backups = await host?.openLookup?.();
      if (backups === undefined) return;
      try {
        const origin = `the backups in ${backups.name}`;
        yield { origin, open: () => backups.readBlob(digest) };
        if (kind !== "manifest") return;
        // A manifest of ordinary size is part of its record.
        for await (const value of backups.readRecord(
          { key: manifestContents.key(digest), digest },
          signal,
        )) {
          const content = readable(value, manifestContents.decode)?.content;
          if (content?.type === "inline") yield { origin, open: async () => [content.bytes] };
        }
      } finally {
        backups.close();
      }
    },
  };
}
