// The `sampan backup` command group. The actions load on first use.

import { backupCount, backupPassphraseSettingNames } from "@sampan/server/config/backup";
import type { Command } from "commander";
import { backupRunVerb } from "../admin/backup-run.ts";
import { backupStatusVerb } from "../admin/backup-status.ts";
import { addServerOptions, loginHelp } from "../admin/client/server-options.ts";
import { addVerb } from "../admin/client/verb.ts";
import { addSettings } from "../host/settings-options.ts";
import { expectParsed } from "../input.ts";
import { rejectSecretFlag } from "../secret-flag.ts";
import type { Terminal } from "../terminal.ts";
import type { CreateOptions } from "./create.ts";
import { locationHelp, locationSettingNames } from "./location.ts";
import { addRestore } from "./restore.ts";
import type { StoredOptions } from "./with-destination.ts";

export function addBackup(program: Command, terminal: Terminal): void {
  const group = program
    .command("backup")
    .summary("back up and restore the registry")
    .description(
      "Back up and restore the registry. A backup holds the metadata, blobs, keys and settings " +
        "of one point in time, in a directory, S3 or Azure. See `sampan docs backup`.",
    );
  addCreate(group, terminal);
  addVerb(group, terminal, backupRunVerb);
  addVerb(group, terminal, backupStatusVerb);
  addList(group, terminal);
  addVerify(group, terminal);
  addRestore(group, terminal);
  addDelete(group, terminal);
}

function addCreate(group: Command, terminal: Terminal): void {
  const command = group
    .command("create")
    .argument("<DESTINATION>", locationHelp)
    .summary("back up a running registry")
    .description(
      "Back up a running registry. This command writes the backup, so a directory is on this " +
        "machine. Blobs that the destination already has are not copied again; to resume an " +
        "interrupted backup, run it again. Requires an administrator. If the registry has lost " +
        "blobs, the backup finishes without them and the exit code is 6.",
    );
  addKeep(command)
    .option("--allow-missing-blobs", "exit with 0 even if the registry has lost some or all blobs")
    .option("-q, --quiet", "print the ID only");
  addAccess(command, { withPassphrase: true });
  addServerOptions(command);
  command
    .addHelpText(
      "after",
      `${loginHelp}
Examples:
  sampan backup create /mnt/backups --backup-passphrase-file passphrase.txt
  sampan backup create s3://backups/sampan --keep 14`,
    )
    .action(async (location: string, options: CreateOptions) => {
      const { create } = await import("./create.ts");
      await create(terminal, location, options);
    });
}

function addList(group: Command, terminal: Terminal): void {
  const command = group
    .command("list")
    .argument("<LOCATION>", locationHelp)
    .summary("list the backups in a location")
    .description("List the backups in a location, oldest first. Needs no registry or passphrase.")
    .option("-q, --quiet", "print the IDs of complete backups only")
    .option("--json", "print JSON");
  addAccess(command, { withPassphrase: false })
    .addHelpText("after", "\nExamples:\n  sampan backup list /mnt/backups")
    .action(async (location: string, options: StoredOptions) => {
      const { list } = await import("./stored.ts");
      await list(terminal, location, options);
    });
}

function addVerify(group: Command, terminal: Terminal): void {
  const command = group
    .command("verify")
    .argument("<LOCATION>", locationHelp)
    .summary("check that a backup is complete and undamaged")
    .description(
      "Check that a backup is complete and undamaged. This reads all of its metadata and blobs, " +
        "and needs no registry. It also checks a log backup of BR. " +
        "The exit code is 0 if nothing is wrong, and 1 otherwise.",
    )
    .option("--backup <ID>", "the backup to check [default: the newest]")
    .option(
      "--master-key-file <FILE>",
      "check that this file has the master key that the backup needs",
    )
    .option("--json", "print JSON");
  addAccess(command, { withPassphrase: true })
    .addHelpText("after", "\nExamples:\n  sampan backup verify /mnt/backups")
    .action(async (location: string, options: StoredOptions) => {
      const { verify } = await import("./stored.ts");
      await verify(terminal, location, options);
    });
}

function addDelete(group: Command, terminal: Terminal): void {
  const command = group
    .command("delete")
    .argument("<LOCATION>", locationHelp)
    .argument("<ID>", "the ID that the list shows")
    .summary("delete a backup")
    .description("Delete a backup, and the blobs that no other backup in the location needs.")
    .option("--json", "print JSON");
  addAccess(command, { withPassphrase: false })
    .addHelpText("after", "\nExamples:\n  sampan backup delete /mnt/backups ID")
    .action(async (location: string, id: string, options: StoredOptions) => {
      const { remove } = await import("./stored.ts");
      await remove(terminal, location, { ...options, backup: id });
    });
}

export function addKeep(command: Command): Command {
  return command.option("--keep <COUNT>", "then delete all but the newest COUNT backups", (text) =>
    expectParsed(text, backupCount.parse(text), backupCount.allowed),
  );
}

export function addAccess(
  command: Command,
  { withPassphrase }: { withPassphrase: boolean },
): Command {
  if (!withPassphrase) return addSettings(command, locationSettingNames);
  const instead = "in SAMPAN_BACKUP_PASSPHRASE, or in a file with --backup-passphrase-file";
  rejectSecretFlag(command, "--passphrase", instead);
  return addSettings(command, [...backupPassphraseSettingNames, ...locationSettingNames]);
}
