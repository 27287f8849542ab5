// How long the recycle bin keeps a deletion. The first of these that is set applies:
//
//   1. the project's metadata `trash_retention`
//   2. the system setting `trash_retention`
//   3. the server's `trashRetention`, which every start copies into the store
//   4. seven days

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Ages,
  type CommitFailure,
  defaultTrashPeriodMs,
  ignoreUnreadable,
  millisecondsOf,
  type Project,
  parseTrashPeriod,
  readConfiguration,
  runTransaction,
  setting,
  type TrashPeriodSource,
  trashPeriodMsMax,
} from "../../../base/index.ts";

export interface TrashSettings {
  /** 0 turns the bin off, and null selects the default. */
  readonly retentionMs: number | null;
}

type SettingsRecord = TrashSettings & Pick<TrashPeriod, "former" | "restoredMs">;

export const trashSettings = setting<SettingsRecord>("trash", {
  name: "the server's period for the recycle bin",
  // Nothing expires until the next start copies the server's period, and ages count from now.
  repair: ({ nowMs }) => ({ retentionMs: trashPeriodMsMax, restoredMs: nowMs }),
});

export interface TrashPeriod {
  /** 0 if the bin is off. */
  readonly periodMs: number;
  readonly source: TrashPeriodSource;
  /** The `trashRetention` that the server had before it fell back to a default. */
  readonly former?: { readonly periodMs: number; readonly untilMs: number } | undefined;
  /** When the installation was restored from a backup. Earlier entries count their age from then. */
  readonly restoredMs?: number;
}

type ProjectSettings = Pick<Project, "metadata" | "registryId">;

/** Returns the period of a project, or of the system if `project` is null. Reads at most two keys. */
export async function readTrashPeriod(
  reader: Reader,
  project: ProjectSettings | null,
): Promise<TrashPeriod> {
  if (project?.registryId !== undefined) return { periodMs: 0, source: "proxy_cache" };
  const [configuration, server] = await Promise.all([
    readConfiguration(reader),
    readSettings(reader),
  ]);
  const period = choosePeriod(project, configuration.trash_retention, server);
  return server.restoredMs === undefined ? period : { ...period, restoredMs: server.restoredMs };
}

function choosePeriod(
  project: ProjectSettings | null,
  setting: string | undefined,
  server: SettingsRecord,
): TrashPeriod {
  const own = parseIfSet(project?.metadata["trash_retention"]);
  if (own?.ok) return { periodMs: own.value, source: "project" };
  const system = parseIfSet(setting);
  if (system?.ok) return { periodMs: system.value, source: "system" };
  if (server.retentionMs !== null) return { periodMs: server.retentionMs, source: "server" };
  return { periodMs: defaultTrashPeriodMs, source: "default", former: server.former };
}

/** Returns the age below which a full disk purges no entry. An unreadable setting protects them all. */
export async function readMinAgeMs(reader: Reader): Promise<number> {
  const age = parseTrashPeriod((await readConfiguration(reader)).trash_min_age);
  return age.ok ? age.value : trashPeriodMsMax;
}

function parseIfSet(text = "default") {
  return text === "default" ? null : parseTrashPeriod(text);
}

/**
 * Returns how long an entry stays. A default never shortens that, so a server that starts without its
 * usual flags, as after the restore of a backup, loses nothing.
 */
export function keptMsOf({ periodMs, former }: TrashPeriod, deletedMs: number): number {
  return former && deletedMs < former.untilMs ? Math.max(periodMs, former.periodMs) : periodMs;
}

/** An entry's period and minimum age count from the last of these times. */
export function keptSince({ restoredMs }: TrashPeriod, deletedMs: number): number[] {
  return restoredMs === undefined ? [deletedMs] : [deletedMs, restoredMs];
}

/** Runs in the transaction that finishes the restore of a backup. */
export async function restartTrashPeriods(
  transaction: Transaction,
  restoredMs: number,
): Promise<void> {
  trashSettings.put(transaction, null, { ...(await readSettings(transaction)), restoredMs });
}

async function readSettings(reader: Reader): Promise<SettingsRecord> {
  const stored = await trashSettings.get(reader, null);
  return { retentionMs: null, ...stored };
}

/** Writes only if a setting has changed, so that a server starts on a full disk. */
export function saveTrashSettings(
  store: Store,
  { retentionMs }: TrashSettings,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const stored = await readSettings(transaction).catch(ignoreUnreadable);
    // A damaged record waits for its repair, which needs a running server. Nothing expires until then.
    if (stored === null) return ok(null);
    if (stored.retentionMs === retentionMs) return ok(null);
    const untilMs = millisecondsOf(transaction.startTs) + 1;
    const former =
      stored.retentionMs === null ? stored.former : { periodMs: stored.retentionMs, untilMs };
    trashSettings.put(transaction, null, { ...stored, retentionMs, former });
    return ok(null);
  });
}

/** Returns when a deletion's period began, allowing for a wrong clock at the deletion. */
export function periodStartMs(ages: Ages, period: TrashPeriod, deletedMs: number): number {
  return Math.max(...keptSince(period, deletedMs).map((ms) => ages.latestMs(ms)));
}
