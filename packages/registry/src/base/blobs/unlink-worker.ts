// The worker thread that file-removal.ts starts to unlink files sequentially.

import { unlinkSync } from "node:fs";
import { parentPort } from "node:worker_threads";
import type { Removal, RemovalAnswer } from "./file-removal.ts";

if (parentPort === null) throw new TypeError("this file is the body of a worker thread");
const port = parentPort;

/** A batch that arrives while the thread is exiting is unlinked by the caller instead. */
const idleMs = 30_000;
const closeLater = () => setTimeout(() => port.close(), idleMs); // tidy: the thread has no Env
let idle = closeLater();

port.on("message", ({ paths }: Removal) => {
  clearTimeout(idle);
  let failure: RemovalAnswer["failure"] = null;
  for (const path of paths) {
    try {
      unlinkSync(path);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== "ENOENT") failure ??= { code, message };
    }
  }
  port.postMessage({ failure } satisfies RemovalAnswer);
  idle = closeLater();
});
