// `sampan backup list`, `verify` and `delete`, which work on stored backups without a registry.

import { type BackupInfo, deleteBackup, listBackups, type VerifyOptions } from "@sampan/backup";
import { listLogs, mergeRanges, verifyLogs } from "@sampan/backup/log";
import { formatBytes } from "@sampan/env/parse";
import { CommandFailure } from "../failure.ts";
import { printJson, printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { isOfBr, verifyBr } from "./br-log.ts";
import { describeRanges, rangeJson } from "./log-times.ts";
import {
  describeProgress,
  plural,
  readTarget,
  type StoredOptions,
  withDestination,
} from "./with-destination.ts";

export function timeOf({ origin }: BackupInfo): string {
  return new Date(origin.timeMs).toISOString().replace(/\.\d+Z$/, "Z");
}

export function backupJson(backup: BackupInfo): object {
  return { ...backup, time: timeOf(backup) };
}

export async function list(terminal: Terminal, text: string, options: StoredOptions) {
  const { access } = await readTarget(terminal, text, options);
  const { entries, logs } = await withDestination(
    terminal,
    { access, interrupted: "interrupted" },
    async ({ destination }) => ({
      entries: await listBackups(destination),
      logs: await listLogs(destination),
    }),
  );
  for (const problem of logs?.problems ?? []) terminal.err(`sampan: ${problem}\n`);
  if (options.json === true) {
    const all = entries.map((entry) => {
      if (entry.status !== "complete") return entry;
      const span = logs?.spans.find(({ base }) => base.id === entry.id);
      return { ...backupJson(entry), ...(span && { restorable: rangeJson(span) }) };
    });
    return printJson(terminal, all);
  }
  for (const entry of entries) {
    if (entry.status === "unreadable") terminal.err(`sampan: ${entry.problem}\n`);
    if (entry.status === "complete" && options.quiet === true) terminal.out(`${entry.id}\n`);
  }
  if (options.quiet === true) return;
  if (entries.length === 0) return terminal.err(`no backups in ${access.name}\n`);
  const rows = entries.map((entry) => {
    if (entry.status !== "complete") return [entry.id, entry.status, "-", "-", "-", "-", "-"];
    return [
      entry.id,
      entry.missingBlobs.length === 0 ? "complete" : "missing-blobs",
      timeOf(entry),
      entry.origin.version,
      entry.encrypted ? "yes" : "no",
      String(entry.blobs),
      formatBytes(entry.blobBytes + entry.metadataBytes),
    ];
  });
  printTable(terminal, ["ID", "STATE", "TIME", "VERSION", "ENCRYPTED", "BLOBS", "SIZE"], rows);
  if (logs === null) return;
  terminal.out(`\n${describeRanges(mergeRanges(logs.spans)).join("\n")}\n`);
  terminal.err("to check that no file is missing or damaged, run `sampan backup verify`\n");
}

export async function verify(terminal: Terminal, text: string, options: StoredOptions) {
  const { access, config } = await readTarget(terminal, text, options);
  const interrupted = "the check was interrupted";
  const result = await withDestination(terminal, { access, interrupted }, async (work) => {
    const { env, destination, line, signal } = work;
    if (options.backup === undefined && (await isOfBr(destination))) {
      await verifyBr(terminal, work, options);
      return null;
    }
    const wanted: VerifyOptions = {
      id: options.backup?.trim(),
      passphrase: access.passphrase,
      onProgress: (progress) => line.show(describeProgress(progress)),
    };
    const { verifyWithKey } = await import("./verify-with-key.ts");
    const verified = await verifyWithKey(work, wanted, config.masterKeyFile);
    if (wanted.id !== undefined) return { report: verified, log: null };
    return {
      report: verified,
      log: await verifyLogs(env, destination, { ...wanted, verified }, signal),
    };
  });
  if (result === null) return;
  const { report, log } = result;
  const { backup, problems, problemCount, authenticated } = report;
  if (backup.encrypted && !authenticated) {
    terminal.err(
      "sampan: without the passphrase, the metadata was compared with its hashes but not " +
        "decrypted; set --backup-passphrase-file for a full check\n",
    );
  }
  if (backup.missingBlobs.length > 0) {
    const lost = plural(backup.missingBlobs.length, "blob");
    terminal.err(`sampan: this backup lacks ${lost} that the registry had already lost\n`);
  }
  const logJson = log && { log: { ...log, ranges: log.ranges.map(rangeJson) } };
  if (options.json === true)
    printJson(terminal, { ...report, backup: backupJson(backup), ...logJson });
  else if (problemCount > 0) for (const problem of problems) terminal.out(`${problem}\n`);
  else {
    const { records, blobs, blobBytes, metadataBytes } = backup;
    const content =
      backup.origin.kind === "kv"
        ? `${plural(records, "key")}, ${formatBytes(metadataBytes)}`
        : `${plural(records, "record")}, ${plural(blobs, "blob")}, ${formatBytes(blobBytes)}`;
    terminal.out(`backup ${backup.id} is intact: ${content}\n`);
  }
  if (log !== null) {
    const isIntact = log.problems.length === 0;
    const lines = isIntact
      ? [`the log is intact: ${plural(log.segments, "segment")}`]
      : log.problems;
    if (options.json !== true)
      terminal.out(`${[...lines, ...describeRanges(log.ranges)].join("\n")}\n`);
    if (!isIntact) {
      const remedy =
        "restore the files from a copy; later times are restorable from the next full backup";
      throw new CommandFailure(
        `the continuous backup has ${plural(log.problems.length, "problem")}; ${remedy}`,
      );
    }
  }
  if (problemCount === 0) return;
  throw new CommandFailure(
    `backup ${backup.id} has ${plural(problemCount, "problem")}; see ` +
      "`sampan docs backup#verify-a-backup`",
  );
}

export async function remove(
  terminal: Terminal,
  text: string,
  options: StoredOptions & { readonly backup: string },
) {
  const { access } = await readTarget(terminal, text, options);
  const id = options.backup.trim();
  const interrupted = "the deletion was interrupted; other backups are not affected";
  const done = await withDestination(terminal, { access, interrupted }, (work) =>
    deleteBackup(work.env, work.destination, id, work.signal),
  );
  for (const warning of done.warnings) terminal.err(`sampan: ${warning}\n`);
  if (options.json === true) printJson(terminal, { id, ...done });
  else terminal.out(`deleted backup ${id} and ${plural(done.removedBlobs, "blob")}\n`);
}
