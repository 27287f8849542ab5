// The actions of `sampan kv backup` and `sampan kv restore`.

import { createBackup, openBackup } from "@sampan/backup";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import {
  abandonRestore,
  type ClusterAccess,
  createClusterSource,
  openClusterAccess,
  type PdAdmin,
  type RestoreProgress,
  restoreCluster,
} from "@sampan/kv/backup";
import { confirm } from "../admin/client/results.ts";
import { binarySize } from "../admin/client/sizes.ts";
import { backupJson, timeOf } from "../backup/stored.ts";
import {
  describeProgress,
  plural,
  readTarget,
  type StoredOptions,
  withDestination,
} from "../backup/with-destination.ts";
import { CommandFailure } from "../failure.ts";
import { rejectUnused } from "../input.ts";
import { printFacts, printJson } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { readVersion } from "../version.ts";
import { type ClusterOptions, openMs, pdAddresses, transportOf } from "./cluster.ts";
import { callPd } from "./pd-api.ts";

export type RestoreOptions = StoredOptions &
  ClusterOptions & { readonly txn?: boolean; readonly raw?: boolean };
export type AbandonOptions = ClusterOptions & {
  readonly abandon?: boolean;
  readonly yes?: boolean;
};
export type BackupOptions = RestoreOptions & { readonly keep?: number };

export async function backUp(
  terminal: Terminal,
  text: string,
  options: BackupOptions,
): Promise<void> {
  const mode = modeOf(options);
  const { access } = await readTarget(terminal, text, storageOptions(options));
  const interrupted = "the backup was interrupted; run it again to start a new one";
  let keys = { transactional: 0, raw: 0 };
  const omissions: string[] = [];
  const { backup, deleted, ...created } = await withDestination(
    terminal,
    { access, interrupted },
    ({ env, destination, line, signal }) =>
      withCluster(env, terminal, options, (cluster) => {
        const source = createClusterSource(env, cluster, {
          version: readVersion(),
          mode,
          callPd: (request) => callPd(terminal, options, request),
          onWarning: (text) => omissions.push(text),
          onProgress(read) {
            keys = read;
            line.show(`read ${plural(keys.transactional + keys.raw, "key")}`);
          },
        });
        return createBackup(
          env,
          { source, destination },
          {
            passphrase: access.passphrase,
            keep: options.keep,
            onProgress(progress) {
              const isShown = progress.phase === "waiting" || progress.phase === "pruning";
              if (isShown) line.show(describeProgress(progress));
            },
          },
          signal,
        );
      }),
  );

  const warnings = [...omissions, ...created.warnings];
  for (const warning of warnings) terminal.err(`sampan: ${warning}\n`);
  if (options.json === true) {
    return printJson(terminal, { ...backupJson(backup), keys, deleted, warnings });
  }
  if (options.quiet === true) return terminal.out(`${backup.id}\n`);
  printFacts(terminal, `created backup ${backup.id} in ${access.name}`, {
    time: timeOf(backup),
    timestamp: backup.origin.timestamp,
    keys: `${describeKeys(keys)}${keys.raw > 0 ? " (raw keys are not from one point in time)" : ""}`,
    size: `${binarySize(backup.metadataBytes)}, ${backup.encrypted ? "" : "not "}encrypted`,
    ...(deleted.length === 0 ? {} : { deleted: plural(deleted.length, "older backup") }),
  });
}

export async function restore(
  terminal: Terminal,
  text: string,
  options: RestoreOptions,
): Promise<void> {
  const mode = modeOf(options);
  const { access } = await readTarget(terminal, text, storageOptions(options));
  const interrupted = "the restore was interrupted; run it again to resume";
  const { backup, result } = await withDestination(
    terminal,
    { access, interrupted },
    async ({ env, destination, line, signal }) => {
      const wanted = { id: options.backup?.trim(), passphrase: access.passphrase };
      const reader = await openBackup(env, destination, wanted, signal);
      try {
        const admin = createPdAdmin(terminal, options, line.warn);
        const onProgress = (progress: RestoreProgress) => line.show(describeRestore(progress));
        const result = await withCluster(env, terminal, options, (cluster) =>
          restoreCluster(env, { reader, access: cluster, admin }, { mode, onProgress }, signal),
        );
        return { backup: reader.backup, result };
      } finally {
        await reader.close();
      }
    },
  );

  for (const warning of result.warnings) terminal.err(`sampan: ${warning}\n`);
  if (options.json === true) return printJson(terminal, { backup: backupJson(backup), ...result });
  const { keys, keyspaces, expiredKeys, resumedKeys } = result;
  printFacts(terminal, `restored backup ${backup.id} from ${access.name}`, {
    time: timeOf(backup),
    keys: describeKeys(keys),
    ...(keyspaces.length === 0 ? {} : { keyspaces: `${keyspaces.length}` }),
    ...(expiredKeys === 0 ? {} : { skipped: plural(expiredKeys, "expired key") }),
    ...(resumedKeys === 0 ? {} : { resumed: `after ${plural(resumedKeys, "key")}` }),
  });
}

export async function abandon(terminal: Terminal, options: AbandonOptions): Promise<void> {
  const stream = terminal.logStream === null ? {} : { stream: terminal.logStream };
  const env = createNodeEnv({
    service: "kv",
    log: { level: "error", format: "pretty", ...stream },
  });
  const ask = (id: string) =>
    confirm(
      { terminal, options },
      `The cluster will serve only a part of backup ${id}, and that restore can never be resumed.`,
    );
  const id = await withCluster(env, terminal, options, (cluster) =>
    abandonRestore(env, cluster, ask),
  );
  if (id === null) throw new CommandFailure("the cluster has no unfinished restore");
  if (options.json === true) return printJson(terminal, { abandoned: id });
  terminal.out(`abandoned the restore of backup ${id}; some of its keys may be missing\n`);
}

function modeOf({ raw, txn }: RestoreOptions): "raw" | "transactional" | undefined {
  if (txn !== true) return raw === true ? "raw" : undefined;
  rejectUnused({ "--raw": raw }, "with --txn");
  return "transactional";
}

/** Omits the cluster's options, so that none is taken for a setting of the same name. */
function storageOptions({
  pd,
  caFile,
  clientCertificate,
  clientKey,
  ...others
}: RestoreOptions): StoredOptions {
  return others;
}

function describeKeys(keys: { readonly transactional: number; readonly raw: number }): string {
  return `${keys.transactional} transactional, ${keys.raw} raw`;
}

function describeRestore({ phase, done, total }: RestoreProgress): string {
  if (phase === "splitting") return `split ${done} of ${plural(total, "region")}`;
  return `${phase === "checking" ? "checked" : "restored"} ${done} of ${plural(total, "key")}`;
}

async function withCluster<Value>(
  env: Env,
  terminal: Terminal,
  options: ClusterOptions,
  body: (cluster: ClusterAccess) => Promise<Value>,
): Promise<Value> {
  const endpoints = pdAddresses(terminal, options);
  const transport = await transportOf(options);
  const cluster = await openClusterAccess(env, { transport }, { endpoints, openMs }).catch(
    (error: unknown) => {
      const where = `${endpoints.join(", ")} (--pd)`;
      throw new CommandFailure(`cannot reach the cluster at ${where}: ${errorMessage(error)}`, 3);
    },
  );
  try {
    return await body(cluster);
  } catch (error) {
    const code = errorCode(error);
    if (code === null || error instanceof CommandFailure) throw error;
    const isTransient = code === "unavailable" || code === "undetermined";
    const remedy = isTransient ? "; run the command again once that is fixed" : "";
    throw new CommandFailure(`${errorMessage(error)}${remedy}`, isTransient ? 3 : 1);
  } finally {
    await cluster.close();
  }
}

function createPdAdmin(
  terminal: Terminal,
  options: ClusterOptions,
  warn: (text: string) => void,
): PdAdmin {
  async function post(what: string, api: "v1" | "v2", path: string, body: object): Promise<void> {
    const request = { method: "POST", api, path, body: JSON.stringify(body) } as const;
    const { status, text } = await callPd(terminal, options, request);
    if (status !== 200) throw new CommandFailure(`cannot ${what}: PD responded ${text.trim()}`);
  }
  return {
    call: (request) => callPd(terminal, options, request),
    createKeyspace: ({ name, config }) =>
      post(`create keyspace ${name}`, "v2", "keyspaces", { name, config }),
    async advanceTimestamps(timestamp) {
      const body = { tso: `${timestamp}`, "force-use-larger": true };
      await post("move the cluster's timestamps past the backup's", "v1", "admin/reset-ts", body);
      warn("the cluster's clock is behind the backup, so its timestamps were moved forward");
    },
  };
}
