// Preloaded into each server. It answers the parent's message with the memory in use after a collection.

import { isMainThread } from "node:worker_threads";

if (isMainThread) {
  process.on("message", () => {
    globalThis.gc?.();
    process.send?.(process.memoryUsage());
  });
  process.on("disconnect", () => process.exit(1));
  process.channel?.unref();
}
