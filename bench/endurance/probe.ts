// Preloaded into each server. It answers the parent's message with the memory in use after a collection.

import { isMainThread } from "node:worker_threads";

if (isMainThread) {
  // A server trims the C allocator only after 32 MiB of growth, which is far more than the test allows.
  let trimAllocator: (() => unknown) | undefined;
  const { dlopen } = process;
  process.dlopen = (addon: { exports?: { trimAllocator?: () => unknown } }, ...rest) => {
    dlopen(addon, ...rest);
    trimAllocator ??= addon.exports?.trimAllocator;
  };
  process.on("message", () => {
    globalThis.gc?.();
    trimAllocator?.();
    process.send?.(process.memoryUsage());
  });
  process.on("disconnect", () => process.exit(1));
  process.channel?.unref();
}
