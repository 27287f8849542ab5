// Runs the Go load generator in kv/load, building it on first use.

import { join } from "node:path";
import { build, isBuilt, ownProgram, programFolder } from "#clients/built-programs";
import { optimizedGoFlags } from "#clients/compilers";
import { run } from "#harness/command";
import { root } from "#harness/root";
import type { Served } from "../harness/process-group.ts";

export interface KvLoad {
  readonly work:
    | "put"
    | "two-phase put"
    | "put with a deadline"
    | "read-modify-write"
    | "get"
    | "scan";
  /** The number of concurrent callers. Each sends its next request as soon as it has a response. */
  readonly inFlight: number;
  readonly seconds: number;
}

/** The load generator's results. */
export interface KvTimes {
  readonly count: number;
  readonly seconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /**
   * All operations, including the first half second that `count` omits. Use this for CPU per
   * operation.
   */
  readonly total: number;
  /** The CPU time of the load generator itself. */
  readonly cpuSeconds: number;
}

/** An open loop: operations begin at a fixed rate, and each fails after 5 s. */
export interface KvOffer extends Omit<KvLoad, "inFlight"> {
  readonly perSecond: number;
}

export interface KvOffered {
  readonly begun: number;
  /** The operations that succeeded in each second. */
  readonly succeeded: readonly number[];
}

export interface KvLoadProgram {
  /** Writes every key. */
  fill(server: Served): Promise<void>;
  load(server: Served, load: KvLoad): Promise<KvTimes>;
  offer(server: Served, offer: KvOffer): Promise<KvOffered>;
}

/** More concurrency does not fill the store faster. */
const fillersInFlight = 512;

export async function kvLoadProgram(): Promise<KvLoadProgram> {
  const need = {
    ...ownProgram("kv-load", join(root, "bench", "kv", "load")),
    goFlags: optimizedGoFlags,
  };
  if (!isBuilt(need)) await build(need);
  const program = join(programFolder(need), need.command);
  /** The server's name selects the load generator's client. */
  const ask = async (server: Served, ...args: (string | number)[]): Promise<string> => {
    const address = new URL(server.url).host;
    return await run(program, [server.name, address, ...args.map(String)]);
  };
  return {
    fill: async (server) => void (await ask(server, "fill", fillersInFlight, 1)),
    load: async (server, { work, inFlight, seconds }) =>
      JSON.parse(await ask(server, work, inFlight, seconds)) as KvTimes,
    offer: async (server, { work, perSecond, seconds }) =>
      JSON.parse(await ask(server, work, `${perSecond}/s`, seconds)) as KvOffered,
  };
}
