// The full backups of a continuous backup: finds those that its log can build on, and takes new ones.

import { type Env, errorCode } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { listFolders } from "../catalog.ts";
import { type CreateResult, createBackup } from "../create.ts";
import { readManifest } from "../manifest.ts";
import { removeIncomplete } from "../prune.ts";
import { earlier, type Head, later, type TimeRange } from "./head.ts";
import type { Deleted } from "./source.ts";
import type { FullBackup, WriterDeps } from "./writer.ts";

/** The pause after each of a series of backups that fail, or whose logs break. */
const pauses = { firstMs: 2_000, maxMs: 3_600_000 };
/** Beyond this many, the oldest range deletions count as one long one. */
const deletionsMax = 10_000;

export interface FullBackupOptions {
  readonly passphrase: string | null;
  readonly fullEveryMs: number;
  /** Null keeps all. */
  readonly keep: number | null;
}

type Deps = Pick<WriterDeps, "source" | "destination">;
type Log = Pick<Head, "bases" | "start">;

interface Found extends FullBackup {
  readonly seenMs: number;
}

export class FullBackups {
  readonly #env: Env;
  readonly #deps: Deps;
  readonly #options: FullBackupOptions;
  readonly #listings = new Mutex();
  /** The oldest is first. The value is null if the backup is unreadable or has another passphrase. */
  #found = new Map<string, Found | null>();
  /** When the range deletions that the current run has read were in progress. */
  #deletions: TimeRange[] = [];
  #attempts = 0;
  #notBeforeMs = 0;

  constructor(env: Env, deps: Deps, options: FullBackupOptions) {
    this.#env = env;
    this.#deps = deps;
    this.#options = options;
  }

  get ids(): string[] {
    return [...this.#found.keys()];
  }

  /** Includes the backups of other commands, whose `keep` may delete those of this one. */
  basesOf({ bases, start }: Log): Found[] {
    const known = new Set(bases.map(({ id }) => id));
    return this.#usable()
      .filter(({ id, timestamp }) => timestamp > start || known.has(id))
      .map((backup) => (known.has(backup.id) ? backup : this.#widen(backup)));
  }

  /** The source yields the deletions above the checkpoint again. */
  beginRun(): void {
    this.#deletions = [];
  }

  noteDeletion({ timestamp, doneAt }: Deleted): void {
    if (this.#deletions.push({ from: timestamp, to: doneAt }) <= deletionsMax) return;
    const oldest = this.#deletions.splice(0, deletionsMax / 2);
    this.#deletions.unshift(
      oldest.reduce((a, b) => ({ from: earlier(a.from, b.from), to: later(a.to, b.to) })),
    );
  }

  /**
   * A backup has an unknown part of a range that was deleted while it ran. A restore must therefore apply
   * the log from before that deletion, and at least up to it.
   */
  #widen(backup: Found): Found {
    let { timestamp, from } = backup;
    for (const deletion of this.#deletions) {
      if (deletion.to < backup.timestamp || deletion.from > backup.seenAt) continue;
      timestamp = earlier(timestamp, deletion.from - 1n);
      from = later(from, earlier(deletion.to, backup.seenAt));
    }
    return { ...backup, timestamp, from };
  }

  refresh(): Promise<void> {
    return this.#listings.run(() => this.#list());
  }

  async #list(): Promise<void> {
    const found = new Map<string, Found | null>();
    for (const { id, hasManifest } of await listFolders(this.#deps.destination)) {
      if (!hasManifest) continue;
      const known = this.#found.get(id);
      found.set(id, known === undefined ? await this.#read(id) : known);
    }
    this.#found = found;
  }

  /** Returns how long it is until a backup is due, and until the pause after the last attempt ends. */
  async schedule(log: Log): Promise<{ readonly leftMs: number; readonly pauseMs: number }> {
    const { fullEveryMs } = this.#options;
    const newest = this.basesOf(log).at(-1);
    const now = await this.#deps.source.now();
    const leftMs = newest === undefined ? 0 : fullEveryMs - this.#ageMs(newest, now);
    const pauseMs = this.#notBeforeMs - this.#env.clock.monotonic();
    // A quiet time ends the series. The time between two scheduled backups must count as one.
    if (-pauseMs > Math.min(pauses.maxMs, fullEveryMs / 4)) this.#attempts = 0;
    return { leftMs, pauseMs };
  }

  async take(signal: AbortSignal): Promise<CreateResult> {
    const { passphrase, fullEveryMs } = this.#options;
    try {
      return await createBackup(
        this.#env,
        this.#deps,
        { passphrase, keep: await this.#keep() },
        signal,
      );
    } catch (error) {
      // The unfinished backup would take the space that the log needs.
      if (errorCode(error) === "disk-full")
        await removeIncomplete(this.#env, this.#deps.destination, signal);
      throw error;
    } finally {
      const pauseMs = Math.min(backoffMs(pauses, this.#attempts++), fullEveryMs / 2);
      this.#notBeforeMs = this.#env.clock.monotonic() + pauseMs;
    }
  }

  /** The extra backups after gaps must not displace the time that `keep` scheduled ones would cover. */
  async #keep(): Promise<number | null> {
    const { keep, fullEveryMs } = this.#options;
    if (keep === null || keep === 1) return keep;
    const now = await this.#deps.source.now();
    const recent = this.#usable().filter(
      (each) => this.#ageMs(each, now) < (keep - 1) * fullEveryMs,
    );
    // The other two are the new backup, and the one on which the start of that time builds.
    return Math.max(keep, recent.length + 2);
  }

  /** Timestamps stand still after a clock has leapt ahead and been corrected. */
  #ageMs({ timestamp, seenMs }: Found, now: bigint): number {
    const { source } = this.#deps;
    return Math.max(
      source.timeMsOf(now) - source.timeMsOf(timestamp),
      this.#env.clock.monotonic() - seenMs,
    );
  }

  #usable(): Found[] {
    return [...this.#found.values()].filter((backup) => backup !== null);
  }

  async #read(id: string): Promise<Found | null> {
    const { passphrase } = this.#options;
    try {
      const stored = await readManifest(this.#deps.destination, id);
      if (stored === null) return null;
      const { encryption, origin } = stored.manifest;
      if (passphrase !== null) await stored.unlock(passphrase);
      else if (encryption !== null) return null;
      const timestamp = BigInt(origin.timestamp);
      const seenAt = await this.#deps.source.now();
      // A backup from the future was made before the source was put back in time.
      if (timestamp > seenAt) return null;
      return { id, timestamp, from: timestamp, seenAt, seenMs: this.#env.clock.monotonic() };
    } catch (error) {
      if (["corrupt", "newer-format", "passphrase"].includes(errorCode(error) ?? "")) return null;
      throw error;
    }
  }
}
