// What the benchmark calls, and what a call costs.

import type { Running } from "../harness/process.ts";
import type { Installation } from "./installation.ts";

/** The call cannot be made on this installation. The message says why. */
export class NotCalled extends Error {}

export interface Call {
  readonly name: string;
  /** A bulk operation runs once. */
  readonly isBulk?: boolean;
  /** Counts all background work until the registry is idle, which includes the polls of its loops. */
  readonly hasJobs?: boolean;
  /** Does the unmeasured work of a round. The function that it returns gives the size of the result. */
  prepare(on: Installation, round: Round): Promise<() => Promise<number>>;
}

export interface Round {
  /** Counts the server's CPU time, and stops it after the round. */
  use(server: Running): Running;
  defer(close: () => void): void;
}

export interface Cost {
  /** Of client and server together. */
  readonly cpuMs: number;
  readonly requests: number;
  /** The calls that read from the store. */
  readonly reads: number;
  /** The keys and entries that those calls returned or looked up. */
  readonly keys: number;
  readonly resultSize: number;
}

/** Counts are those of the costliest round, because a busy registry's caches are often out of date. */
export async function measure(call: Call, on: Installation, rounds: number): Promise<Cost> {
  const costs: Cost[] = [];
  while (costs.length < (call.isBulk ? 1 : rounds)) costs.push(await measureOnce(call, on));
  const all = (name: keyof Cost) => costs.map((cost) => cost[name]);
  return {
    // Compilation, garbage collection and background loops only ever add to a round.
    cpuMs: Math.min(...all("cpuMs")),
    requests: Math.max(...all("requests")),
    reads: Math.max(...all("reads")),
    keys: Math.max(...all("keys")),
    resultSize: Math.max(...all("resultSize")),
  };
}

async function measureOnce(call: Call, on: Installation): Promise<Cost> {
  await using closers = new AsyncDisposableStack();
  const servers: Running[] = [];
  const run = await call.prepare(on, {
    use(server) {
      servers.push(server);
      return closers.adopt(server, () => server.stop());
    },
    defer: (close) => closers.defer(close),
  });
  function readCpuMs(): number {
    const { user, system } = process.cpuUsage();
    return servers.reduce((sum, each) => sum + 1000 * each.cpuSeconds(), (user + system) / 1000);
  }
  let resultSize = 0;
  const work = async () => {
    resultSize = await run();
  };
  const beforeMs = readCpuMs();
  const { requests, reads, gets, rows } = await on.count(work, call.hasJobs ? "jobs" : "requests");
  return { cpuMs: readCpuMs() - beforeMs, requests, reads, keys: gets + rows, resultSize };
}
