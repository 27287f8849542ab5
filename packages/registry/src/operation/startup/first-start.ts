// Prepares the store at startup: the first start creates the administrator, and a later start migrates
// the records of an older release. Also resets a lost password.

import { assert, type Env, err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  createPasswords,
  findUser,
  generatePassword,
  passwordWeakness,
  removeFactor,
  setPasswordHash,
  userRecords,
} from "../../access/index.ts";
import {
  type CommitFailure,
  type FormatFailure,
  formatRecord,
  formatVersion,
  isInstalled,
  isUnreadable,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { saveTrashSettings, type TrashSettings } from "../../content/index.ts";
import { repairRecord } from "../damaged-records/records.store.ts";
import {
  pendingMigration,
  type UpgradeOptions,
  upgrade,
} from "../migrations/format/upgrade.store.ts";
import { startMigrations } from "../migrations/list.store.ts";
import { pendingMigrations, runMigrations } from "../migrations/migration.store.ts";
import { install } from "./installation.store.ts";

export interface Initialised {
  /** True if this start created the registry, false if it already existed. */
  readonly created: boolean;
  /** Generated on the first start when none was given: print it once, never log it. */
  readonly generatedPassword: string | null;
}

export type PasswordFailure = { readonly code: "password-weak"; readonly message: string };

export interface InitialiseOptions extends Omit<UpgradeOptions, "onProgress"> {
  /** Used only if the store is empty; null generates a password. */
  readonly adminPassword: string | null;
  /** The server's settings for the recycle bin. Without them, a new installation has it off. */
  readonly trash?: TrashSettings;
}

/**
 * Creates the user `admin` and the public project `library` if the store is empty. Otherwise migrates
 * the records of an older release. Requests and background jobs must wait until this has succeeded.
 */
export async function initialise(
  env: Env,
  store: Store,
  options: InitialiseOptions,
): Promise<Result<Initialised, FormatFailure | PasswordFailure | CommitFailure>> {
  const installed = await isInstalled(store);
  if (!installed.ok) return installed;
  const there: Initialised = { created: false, generatedPassword: null };
  if (installed.value) {
    const migrated = await upgradeFormat(env, store, options);
    if (!migrated.ok) return migrated;
    const ran = await runMigrations(env, store, startMigrations, options.signal);
    if (!ran.ok) return ran;
    const saved = options.trash ? await saveTrashSettings(store, options.trash) : ok(null);
    return saved.ok ? ok(there) : saved;
  }
  const password = options.adminPassword ?? generatePassword(env);
  const hash = await hashOf(env, password);
  if (!hash.ok) return hash;
  const created = await install(store, {
    adminPasswordHash: hash.value,
    nowMs: env.clock.now(),
    trash: options.trash,
  });
  if (!created.ok) return created;
  if (!created.value) return ok(there);
  return ok({ created: true, generatedPassword: options.adminPassword === null ? password : null });
}

const progressIntervalMs = 5_000;

/** Upgrades the format, if it is an older one, and logs the progress. */
async function upgradeFormat(
  env: Env,
  store: Store,
  options: InitialiseOptions,
): Promise<Result<null, CommitFailure>> {
  const migration = await pendingMigration(store);
  if (migration === null) {
    await announceMigrations(store, options);
    return ok(null);
  }
  const { from, to, isResumed } = migration;
  env.log.info(isResumed ? "resuming an interrupted migration" : "migration started", { from, to });
  const startedMs = env.clock.monotonic();
  let loggedMs = startedMs;
  const upgraded = await upgrade(store, {
    ...options,
    onProgress({ name, step, steps, rows, isStepDone }) {
      const nowMs = env.clock.monotonic();
      if (!isStepDone && nowMs - loggedMs < progressIntervalMs) return;
      loggedMs = nowMs;
      const message = isStepDone ? "migration step finished" : "migration in progress";
      env.log.info(message, { step: `${step}/${steps}`, task: name, rows });
    },
  });
  if (!upgraded.ok) return upgraded;
  const tookMs = Math.round(env.clock.monotonic() - startedMs);
  env.log.info("migration finished", { from, to, rows: upgraded.value, tookMs });
  return ok(null);
}

/** The list of migrations keeps the layout, but closes the store to earlier releases all the same. */
async function announceMigrations(store: Store, options: InitialiseOptions): Promise<void> {
  const [pending, format] = await withSnapshot(store, (reader) =>
    Promise.all([pendingMigrations(reader, startMigrations), formatRecord.get(reader, null)]),
  );
  if (pending.length < startMigrations.length) return;
  const from = format?.[0] ?? formatVersion;
  await options.beforeMigration?.({ from, to: from, isResumed: false });
}

/**
 * Sets a user's password without the old one, for the command that opens the store directly while
 * the server is stopped. A null password generates one. Also removes the second factor.
 */
export async function resetPassword(
  env: Env,
  store: Store,
  what: { readonly user: string; readonly password: string | null },
): Promise<
  Result<
    { readonly generatedPassword: string | null },
    | FormatFailure
    | PasswordFailure
    | { readonly code: "user-unknown" | "user-external" }
    | CommitFailure
  >
> {
  const installed = await isInstalled(store);
  if (!installed.ok) return installed;
  const by = { unusableHash: createPasswords(env).unusable, actor: "host", nowMs: env.clock.now() };
  const read = () => withSnapshot(store, (reader) => findUser(reader, what.user));
  const user = await read().catch(async (error: unknown) => {
    if (!isUnreadable(error)) throw error;
    await runTransaction(store, async (transaction) =>
      ok(await repairRecord({ transaction, ...by }, userRecords.key(what.user))),
    );
    return read();
  });
  if (user?.external !== undefined) return err({ code: "user-external" });
  const password = what.password ?? generatePassword(env);
  const hash = await hashOf(env, password);
  if (!hash.ok) return hash;
  const nowMs = env.clock.now();
  const change = { name: what.user, passwordHash: hash.value, enable: true, actor: "host", nowMs };
  const changed = await setPasswordHash(store, change);
  if (!changed.ok) return changed;
  const removed = await removeFactor({ env, store }, changed.value, by.actor);
  if (!removed.ok) return removed;
  return ok({ generatedPassword: what.password === null ? password : null });
}

async function hashOf(env: Env, password: string): Promise<Result<string, PasswordFailure>> {
  const message = passwordWeakness(password);
  if (message !== null) return err({ code: "password-weak", message });
  const hash = await createPasswords(env).hash(password);
  assert(hash.ok, "no other password check is queued at the first start");
  return ok(hash.value);
}
