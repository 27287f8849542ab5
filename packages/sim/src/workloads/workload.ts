// A workload defines the steps that clients repeat across crashes and restarts, and the final
// check.

import type { Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { Count } from "../count.ts";

export interface Client<Target> {
  /** The environment of the client's current process. */
  readonly env: Env;
  readonly target: Target;
  /** The client's number, from 0. It stays the same across restarts. */
  readonly slot: number;
}

/** Results are counted and traced, so a run and its replay must agree on each. */
export interface StepResult {
  readonly operation: string;
  readonly outcome: string;
}

export interface Workload<Target> {
  readonly name: string;
  /** Writes the initial data if it is missing. Called after every boot, before any step. */
  setUp(client: Client<Target>): Promise<void>;
  /** If `isQuiet`, the step must not write. */
  step(client: Client<Target>, isQuiet: boolean): Promise<StepResult>;
  /** Called after all clients have stopped. Returns the invariant violations. */
  check(client: Client<Target>): Promise<readonly string[]>;
}

export interface ClientsOptions {
  readonly clients: number;
  /** The longest pause between two steps of a client. */
  readonly pauseMsMax: number;
  /**
   * The length of a cycle whose last part has no writes. A synced write also flushes earlier
   * unsynced ones, so constant writing would hide a missing sync.
   */
  readonly tideMs: number;
  /** The share of each cycle without writes, from 0 to 1. */
  readonly quietShare: number;
  /** While this returns true, clients shorten their pauses, as they do when a server returns. */
  readonly isBehind?: () => boolean;
}

export interface ClientsParts<Target> {
  readonly world: Pick<SimulatedWorld, "trace">;
  readonly workloads: readonly Workload<Target>[];
  readonly operations: Count;
  problem(text: string): void;
}

export interface RunningClients {
  /** Starts no more steps, and resolves when those in progress have ended. */
  stop(): Promise<void>;
}

const hasteBehind = 20;

/**
 * Starts the clients. They run until their process ends, `stop` is called or the store is closed.
 */
export function startClients<Target>(
  life: { readonly env: Env; readonly target: Target },
  parts: ClientsParts<Target>,
  options: ClientsOptions,
): RunningClients {
  const stopping = new AbortController();
  const { signal } = stopping;
  const running = Array.from({ length: options.clients }, (_, slot) =>
    runClient({ ...life, slot }, parts, { ...options, signal }).catch((error: unknown) => {
      parts.problem(`a client failed: ${describe(error)}`);
    }),
  );
  return {
    stop: async () => {
      stopping.abort();
      await Promise.all(running);
    },
  };
}

async function runClient<Target>(
  client: Client<Target>,
  parts: ClientsParts<Target>,
  options: ClientsOptions & { readonly signal: AbortSignal },
): Promise<void> {
  const { clock, random } = client.env;
  while (!options.signal.aborted) {
    const haste = options.isBehind?.() ? hasteBehind : 1;
    await clock.sleep((random.fraction() * options.pauseMsMax) / haste);
    const workload = parts.workloads[random.int(parts.workloads.length)];
    if (workload === undefined || options.signal.aborted) return;
    const tide = (clock.monotonic() % options.tideMs) / options.tideMs;
    const isQuiet = tide > 1 - options.quietShare;
    const { operation, outcome } = await workload.step(client, isQuiet);
    parts.operations.add(`${workload.name} ${operation} ${outcome}`);
    parts.world.trace(`${workload.name} ${operation} ${outcome}`);
    if (outcome === "closed") return;
  }
}

function describe(error: unknown): string {
  return typeof error === "object" && error !== null && "stack" in error
    ? String(error.stack)
    : String(error);
}
