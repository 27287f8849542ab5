// `sampan kv backup` and `sampan kv restore`. The actions load on first use.

import type { Command } from "commander";
import { addAccess, addKeep } from "../backup/backup.ts";
import { locationHelp } from "../backup/location.ts";
import { CommandFailure } from "../failure.ts";
import { rejectUnused } from "../input.ts";
import type { Terminal } from "../terminal.ts";
import type { AbandonOptions, BackupOptions, RestoreOptions } from "./backup-actions.ts";
import { addClusterOptions } from "./cluster.ts";

export function addKvBackup(kv: Command, terminal: Terminal): void {
  const backup = kv
    .command("backup")
    .argument("<DESTINATION>", locationHelp)
    .summary("back up a running cluster")
    .description(
      "Back up all keys of a running cluster. Transactional keys are read at one timestamp; " +
        "raw keys are not. `sampan backup list`, `verify` and `delete` work on the result. See " +
        "`sampan docs backup`.",
    );
  addKeep(backup)
    .option("--txn", "an API V1 cluster has transactional keys; default: detected")
    .option("--raw", "an API V1 cluster has raw keys; default: detected")
    .option("-q, --quiet", "print the ID only");
  addAccess(addClusterOptions(backup, { withKeyspace: false }), { withPassphrase: true })
    .addHelpText("after", backupExamples)
    .action(async (location: string, options: BackupOptions) => {
      const { backUp } = await import("./backup-actions.ts");
      await backUp(terminal, location, options);
    });

  const restore = kv
    .command("restore")
    .argument("[SOURCE]", locationHelp)
    .summary("restore a backup into an empty cluster")
    .description(
      "Restore a backup into a running, empty cluster of any size. The cluster rejects other " +
        "clients until the restore has finished. To resume an interrupted restore, run it " +
        "again.",
    )
    .option("--backup <ID>", "the backup to restore [default: the newest]")
    .option("--txn", "restore the transactional keys of an API V1 backup that has both kinds")
    .option("--raw", "restore the raw keys of an API V1 backup that has both kinds")
    .option("--abandon", "give up an unfinished restore, and serve the keys written so far")
    .option("--yes", "with --abandon: skip the confirmation prompt");
  addAccess(addClusterOptions(restore, { withKeyspace: false }), { withPassphrase: true })
    .addHelpText("after", "\nExamples:\n  sampan kv restore /mnt/kv-backups --pd 10.0.1.5:2379")
    .action(async (location: string | undefined, options: RestoreOptions & AbandonOptions) => {
      if ((location === undefined) !== (options.abandon === true)) {
        throw new CommandFailure("specify either a source or --abandon", 2);
      }
      const choices = { "--backup": options.backup, "--txn": options.txn, "--raw": options.raw };
      if (location === undefined) rejectUnused(choices, "with --abandon");
      else rejectUnused({ "--yes": options.yes }, "without --abandon");
      const { abandon, restore } = await import("./backup-actions.ts");
      if (location === undefined) await abandon(terminal, options);
      else await restore(terminal, location, options);
    });
}

const backupExamples = `
Examples:
  sampan kv backup /mnt/kv-backups --pd 10.0.0.5:2379
  sampan kv backup s3://backups/kv --keep 14 --backup-passphrase-file secret.txt`;
