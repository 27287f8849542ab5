// The `sampan backup` command group.

import type { Command } from "commander";
import type { Terminal } from "../terminal.ts";

export function addBackup(program: Command, _terminal: Terminal): void {
  program
    .command("backup")
    .summary("back up and restore the registry")
    .description(
      "Back up and restore the registry. A backup holds the metadata, blobs, keys and settings " +
        "of one point in time, in a directory or in S3. See docs/guides/backup.md.",
    );
}
