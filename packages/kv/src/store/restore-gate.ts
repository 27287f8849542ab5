// Rejects clients while the cluster holds only a part of a backup. They would read some keys as
// missing, and the rest of the restore would overwrite their writes.
//
// The restore's mark in PD decides. A store reads it when it opens, when it becomes a leader, before
// the restore's first write, and when the restore notifies it. It also polls, in case it missed the
// notification. While the gate is closed, each client request reads the mark again, so the store
// serves as soon as the restore has finished.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { apiVersionProbeKey, restoreSource, unfinishedRestoreMessage } from "../core/index.ts";
import { APIVersion, type Context } from "../proto/kvrpcpb.ts";
import type { Checks, Rejected } from "./commands.ts";
import type { PlacementDriver } from "./placement.ts";
import { shareRefresh } from "./shared-refresh.ts";

const intervalMs = 10_000;

export interface GatedRequest {
  readonly context?:
    | (Pick<Context, "apiVersion"> & Partial<Pick<Context, "clusterId" | "requestSource">>)
    | null;
  readonly key?: Uint8Array;
}

export class RestoreGate {
  readonly #env: Env;
  readonly #placement: Pick<PlacementDriver, "unfinishedRestore">;
  /** The ID of the backup that is being restored, or null if the gate is open. */
  #backupId: string | null = null;

  constructor(env: Env, placement: Pick<PlacementDriver, "unfinishedRestore">) {
    this.#env = env;
    this.#placement = placement;
  }

  /** True if a restore was unfinished at the last refresh. */
  get isClosed(): boolean {
    return this.#backupId !== null;
  }

  readonly refresh = shareRefresh(async (): Promise<void> => {
    const backup = await this.#placement.unfinishedRestore();
    if (backup === this.#backupId) return;
    this.#backupId = backup;
    if (backup === null) this.#env.log.info("the restore has ended; serving clients");
    else this.#env.log.info("rejecting clients until the restore has finished", { backup });
  });

  /** Polls PD until the signal is aborted. */
  run(signal: AbortSignal): Promise<void> {
    const run = async () => void (await this.#tryRefresh());
    return runPeriodically(this.#env.clock, { intervalMs, delayMs: intervalMs, run }, signal);
  }

  /** Returns null if the request may pass. Otherwise it asks PD, and resolves with any rejection. */
  check(checks: Checks, request: GatedRequest): Promise<Rejected | null> | null {
    const isOfRestore = request.context?.requestSource === restoreSource;
    if (this.#backupId === null)
      return isOfRestore && checks.isSentByRestore ? this.#tryRefresh() : null;
    if (isOfRestore || checks.isServedInRestore || isProbe(checks, request)) return null;
    return this.#tryRefresh().then(() => this.#rejection());
  }

  /** Like `check`, for a call that no restore makes. Returns the reason if it must be refused. */
  async refusal(): Promise<string | null> {
    if (this.#backupId !== null) await this.#tryRefresh();
    return this.#rejection()?.regionError.message ?? null;
  }

  /** Returns a retryable error if PD does not respond, and null otherwise. */
  async #tryRefresh(): Promise<Rejected | null> {
    try {
      await this.refresh();
      return null;
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      const message = errorMessage(error);
      return { regionError: { message, serverIsBusy: { reason: message } } };
    }
  }

  /** TiKV's clients back off and retry after RecoveryInProgress. */
  #rejection(): Rejected | null {
    if (this.#backupId === null) return null;
    const remedy = `sampan kv restore SOURCE --backup ${this.#backupId}`;
    const message =
      `${unfinishedRestoreMessage}; wait for it, resume it with \`${remedy}\`, ` +
      "or give it up with `sampan kv restore --abandon`";
    return { regionError: { message, recoveryInProgress: {} } };
  }
}

/** A restore and `sampan kv status` send this request before any other. */
function isProbe({ method }: Checks, { context, key }: GatedRequest): boolean {
  if (method !== "RawGet" || key === undefined || context?.apiVersion !== APIVersion.v2)
    return false;
  return apiVersionProbeKey.equals(key);
}
