// Runs the further stores of `--stores`, each in a process of its own. The main process runs the first
// store, and answers the health checks for all. A store that ends is started again, and the others
// keep serving meanwhile.

import { fork } from "node:child_process";
import { setMaxListeners } from "node:events";
import { fileURLToPath } from "node:url";
import type { Env } from "@sampan/env";
import type { Phase } from "../../admin/health.ts";
import { endOf, keepRunning } from "../../child/supervision.ts";
import type { KvConfig } from "../../config/kv-config.ts";
import { closeLimitMs } from "../close-node.ts";
import { configOfSibling, type FirstStore } from "./host-config.ts";
import type { FromSibling, SiblingStart, ToSibling } from "./messages.ts";
import { directoryOfStore, readStoreNumbers } from "./store-directories.ts";

const program = fileURLToPath(new URL("./sibling-process.js", import.meta.url));
/** A store that has sent nothing for this long is frozen, and is killed. */
const silenceMsMax = 60_000;

export interface SiblingsOptions {
  readonly config: KvConfig;
  /** The data directory of the first store. */
  readonly path: string;
  readonly version: string;
}

export interface Siblings {
  /**
   * Starts the stores, once however often it is called. Resolves when each serves or has failed to
   * start, with the addresses of those that serve.
   */
  start(first: FirstStore): Promise<readonly string[]>;
  /**
   * Starts the stores without waiting for them, unless one is new. A PD that has lost its data is
   * rebuilt from all stores, so they must run before the first one can finish its start.
   */
  resume(first: FirstStore): Promise<void>;
  phases(): readonly Phase[];
  /** Resolves when the stores have handed over their leaders and exited. */
  stop(): Promise<void>;
}

interface SiblingChild {
  /** Resolves with the store's address, or with null if the process ends first. */
  readonly started: Promise<string | null>;
  readonly ended: Promise<string>;
  phase(): Phase;
}

/** The stores begin to stop when the signal is aborted. */
export function createSiblings(env: Env, options: SiblingsOptions, signal: AbortSignal): Siblings {
  const { config, path, version } = options;
  const numbers = Array.from({ length: config.stores - 1 }, (_, at) => at + 2);
  const children = new Map<number, SiblingChild>();
  const supervisions: Promise<void>[] = [];
  const stopping = new AbortController();
  setMaxListeners(0, stopping.signal);
  signal.addEventListener("abort", () => stopping.abort());
  let started: Promise<readonly string[]> | null = null;

  function supervise(number: number, firstStore: FirstStore): Promise<string | null> {
    const own = configOfSibling(config, number, firstStore);
    const message: SiblingStart = { type: "start", host: { number, path }, config: own, version };
    const spawn = (): SiblingChild => {
      const child = spawnSibling(env, message, stopping.signal);
      children.set(number, child);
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

  function start(first: FirstStore): Promise<readonly string[]> {
    if (signal.aborted) return Promise.resolve([]);
    started ??= Promise.all(numbers.map((number) => supervise(number, first))).then((addresses) =>
      addresses.filter((address) => address !== null),
    );
    return started;
  }

  return {
    start,
    async resume(first) {
      const existing = (await readStoreNumbers(path)) ?? [];
      if (numbers.every((number) => existing.includes(number))) void start(first);
    },
    phases: () => [...children.values()].map((child) => child.phase()),
    async stop() {
      stopping.abort();
      await Promise.all(supervisions);
    },
  };
}

function spawnSibling(env: Env, start: SiblingStart, stopping: AbortSignal): SiblingChild {
  const { clock, log } = env;
  const child = fork(program, [], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
    serialization: "advanced",
  });
  const fields = { storeNumber: start.host.number, pid: child.pid ?? 0 };
  let phase: Phase = "starting";
  let failure: string | null = null;

  // Sending fails only if the process has ended, which `ended` reports.
  const send = (message: ToSibling): void => void child.send(message, () => undefined);
  const killAfter = (waitMs: number, why: string) =>
    clock.timer(waitMs, () => {
      log.error(`killing a store that ${why}`, { ...fields, waitMs });
      child.kill("SIGKILL");
    });
  let deadline = killAfter(silenceMsMax, "does not respond");
  const stop = (): void => {
    if (child.connected) send({ type: "stop" });
    deadline.cancel();
    deadline = killAfter(closeLimitMs(start.config.drainTimeout), "did not stop");
  };
  stopping.addEventListener("abort", stop);

  const ended = endOf(child).then((reason) => {
    stopping.removeEventListener("abort", stop);
    deadline.cancel();
    phase = "starting";
    if (stopping.aborted && failure !== null) log.error(failure, fields);
    return failure ?? reason;
  });
  const started = new Promise<string | null>((resolve) => {
    void ended.then(() => resolve(null));
    child.on("message", (message: FromSibling) => {
      if (!stopping.aborted) {
        deadline.cancel();
        deadline = killAfter(silenceMsMax, "does not respond");
      }
      if (message.type === "phase") phase = message.phase;
      else if (message.type === "failed") failure = message.error;
      else {
        log.info("store started", { ...fields, address: message.address });
        resolve(message.address);
      }
    });
  });
  if (child.connected) send(start);
  return { started, ended, phase: () => phase };
}
