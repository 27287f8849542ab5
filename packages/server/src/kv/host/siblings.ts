// Runs the further stores of `--stores`, each in a process of its own. The main process runs the first
// store, and answers the health checks for all. A store that ends is started again, and the others
// keep serving meanwhile.

import { fork } from "node:child_process";
import { setMaxListeners } from "node:events";
import { fileURLToPath } from "node:url";
import { type Env, err, ok, type Result } from "@sampan/env";
import type { Phase } from "../../admin/health.ts";
import { endOf, keepRunning, startWatchdog } from "../../child/supervision.ts";
import type { KvConfig } from "../../config/kv-config.ts";
import { closeLimitMs } from "../close-node.ts";
import { configOfSibling, type FirstStore } from "./host-config.ts";
import type { FromSibling, SiblingStart, ToSibling } from "./messages.ts";
import { directoryOfStore, readStoreNumbers } from "./store-directories.ts";

const program = fileURLToPath(new URL("./sibling-process.js", import.meta.url));
/** The errors of a store that cannot open a port, and of one that an operator has removed. */
const portError = /choose (another|a port above \d+) with --/;
const removedError = /has left the cluster/;

export interface SiblingsOptions {
  readonly config: KvConfig;
  /** The data directory of the first store. */
  readonly path: string;
  readonly version: string;
}

export interface Siblings {
  /**
   * Starts the stores, once however often it is called. Resolves when each serves or has failed to
   * start, with the addresses of those that serve. A port that cannot be opened is an error for the
   * whole host. After other failures, such as a damaged directory, the other stores keep serving.
   */
  start(first: FirstStore): Promise<Result<readonly string[], string>>;
  /**
   * Starts the stores without waiting for them, unless one is new. A PD that has lost its data is
   * rebuilt from all stores, so they must run before the first one can finish its start.
   */
  resume(first: FirstStore): Promise<void>;
  /** Leaves out the stores that were removed from the cluster, since nothing waits for them. */
  phases(): readonly Phase[];
  /** Resolves when the stores have handed over their leaders and exited. */
  stop(): Promise<void>;
}

interface SiblingChild {
  /** Resolves with the store's address, or with the reason if the process ends first. */
  readonly started: Promise<Result<string, string>>;
  readonly ended: Promise<string>;
  phase(): Phase;
}

/** The stores begin to stop when the signal is aborted. */
export function createSiblings(env: Env, options: SiblingsOptions, signal: AbortSignal): Siblings {
  const { config, path, version } = options;
  const numbers = Array.from({ length: config.stores - 1 }, (_, at) => at + 2);
  const children = new Map<number, SiblingChild>();
  const removed = new Set<number>();
  const supervisions: Promise<void>[] = [];
  const stopping = new AbortController();
  setMaxListeners(0, stopping.signal);
  signal.addEventListener("abort", () => stopping.abort());
  let started: ReturnType<Siblings["start"]> | null = null;

  function supervise(number: number, firstStore: FirstStore): SiblingChild["started"] {
    const own = configOfSibling(config, number, firstStore);
    const message: SiblingStart = { type: "start", host: { number, path }, config: own, version };
    const spawn = (): SiblingChild => {
      const child = spawnSibling(env, message, stopping.signal);
      children.set(number, child);
      void child.started.then((result) => {
        if (!result.ok && removedError.test(result.error)) removed.add(number);
        else removed.delete(number);
      });
      return child;
    };
    const report = (reason: string, pauseMs: number): void => {
      const fields = { storeNumber: number, path: directoryOfStore(path, number), reason, pauseMs };
      env.log.error("a store ended; starting it again", fields);
    };
    const first = spawn();
    supervisions.push(keepRunning(env, { first, spawn, report }, stopping.signal));
    return first.started;
  }

  async function startAll(first: FirstStore): ReturnType<Siblings["start"]> {
    const results = await Promise.all(numbers.map((number) => supervise(number, first)));
    for (const [at, result] of results.entries()) {
      if (!result.ok && portError.test(result.error))
        return err(`store ${numbers[at]} of --stores ${config.stores}: ${result.error}`);
    }
    return ok(results.flatMap((result) => (result.ok ? [result.value] : [])));
  }

  function start(first: FirstStore): ReturnType<Siblings["start"]> {
    if (signal.aborted) return Promise.resolve(ok([]));
    started ??= startAll(first);
    return started;
  }

  return {
    start,
    async resume(first) {
      const existing = (await readStoreNumbers(path)) ?? [];
      if (numbers.every((number) => existing.includes(number))) void start(first);
    },
    phases: () =>
      [...children].flatMap(([number, child]) => (removed.has(number) ? [] : [child.phase()])),
    async stop() {
      stopping.abort();
      await Promise.all(supervisions);
    },
  };
}

function spawnSibling(env: Env, start: SiblingStart, stopping: AbortSignal): SiblingChild {
  const { log } = env;
  const child = fork(program, [], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
    serialization: "advanced",
  });
  const fields = { storeNumber: start.host.number, pid: child.pid ?? 0 };
  let phase: Phase = "starting";
  let failure: string | null = null;

  // Sending fails only if the process has ended, which `ended` reports.
  const send = (message: ToSibling): void => void child.send(message, () => undefined);
  const watchdog = startWatchdog(env, child, (fault) =>
    log.error(`killing a store that ${fault}`, fields),
  );
  const stop = (): void => {
    if (child.connected) send({ type: "stop" });
    watchdog.expectExit(closeLimitMs(start.config.drainTimeout));
  };
  stopping.addEventListener("abort", stop);

  const ended = endOf(child).then((reason) => {
    stopping.removeEventListener("abort", stop);
    phase = "starting";
    if (stopping.aborted && failure !== null) log.error(failure, fields);
    return failure ?? reason;
  });
  const started = new Promise<Result<string, string>>((resolve) => {
    void ended.then((reason) => resolve(err(reason)));
    child.on("message", (message: FromSibling) => {
      if (message.type === "phase") phase = message.phase;
      else if (message.type === "failed") failure = message.error;
      else {
        log.info("store started", { ...fields, address: message.address });
        resolve(ok(message.address));
      }
    });
  });
  if (child.connected) send(start);
  return { started, ended, phase: () => phase };
}
