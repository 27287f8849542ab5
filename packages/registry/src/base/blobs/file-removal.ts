// Unlinks batches of files sequentially in a worker thread. The main thread handles one message per
// batch, and the disk is not flooded with work that would delay other requests' syncs. The thread
// starts with the first batch and exits when it has been idle for a while.

import { unlink } from "node:fs/promises";
import { extname } from "node:path";
import { Worker } from "node:worker_threads";
import { type Env, errorMessage } from "@sampan/env";
import { absentAsNull } from "@sampan/env/files";

export interface Removal {
  readonly paths: readonly string[];
}

export interface RemovalAnswer {
  /** The first failure. The remaining paths were still tried. */
  readonly failure: { readonly code: string | undefined; readonly message: string } | null;
}

/** A smaller batch is unlinked faster than a thread starts. */
const pathsMin = 8;

type Waiter = (answer: RemovalAnswer | null) => void;

export class FileRemoval {
  readonly #env: Env;
  readonly #thread: URL;
  #worker: Worker | null = null;
  /** Responses arrive in the order of the requests. */
  readonly #waiters: Waiter[] = [];

  constructor(
    env: Env,
    thread = new URL(`./unlink-worker${extname(import.meta.url)}`, import.meta.url),
  ) {
    this.#env = env;
    this.#thread = thread;
  }

  /** Tries all paths, then throws the first failure. A missing file is not a failure. */
  async remove(paths: readonly string[]): Promise<void> {
    if (paths.length < pathsMin) return await unlinkHere(paths);
    const answer = await this.#ask({ paths });
    if (answer === null) return await unlinkHere(paths);
    const { failure } = answer;
    if (failure !== null) throw Object.assign(new Error(failure.message), { code: failure.code });
  }

  /**
   * Returns null if the thread could not start or has exited, possibly after unlinking some paths.
   */
  async #ask(removal: Removal): Promise<RemovalAnswer | null> {
    let worker: Worker;
    try {
      worker = this.#worker ?? this.#start();
    } catch (error) {
      this.#env.log.warn("cannot start the file deletion thread", { error: errorMessage(error) });
      return null;
    }
    worker.ref();
    return await new Promise((resolve) => {
      this.#waiters.push(resolve);
      worker.postMessage(removal);
    });
  }

  #start(): Worker {
    const worker = new Worker(this.#thread);
    worker.on("message", (answer: RemovalAnswer) => {
      this.#waiters.shift()?.(answer);
      if (this.#waiters.length === 0) worker.unref();
    });
    worker.on("error", (error) => {
      this.#env.log.warn("the file deletion thread exited", { error: errorMessage(error) });
    });
    worker.on("exit", () => {
      this.#worker = null;
      for (const waiter of this.#waiters.splice(0)) waiter(null);
    });
    this.#worker = worker;
    return worker;
  }
}

async function unlinkHere(paths: readonly string[]): Promise<void> {
  let failure: { readonly error: unknown } | null = null;
  for (const path of paths) {
    try {
      await absentAsNull(unlink(path));
    } catch (error) {
      failure ??= { error };
    }
  }
  if (failure !== null) throw failure.error;
}
