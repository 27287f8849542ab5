// Runs in its own process, because the addon must not be loaded yet.

import { equal } from "node:assert/strict";
import { test } from "node:test";
import { loadNative, trimAllocator } from "./native.ts";

test("trimAllocator releases free pages, but does not load the addon", async () => {
  equal(await trimAllocator(), false);
  await loadNative();
  const { header, sharedObjects } = process.report.getReport() as {
    header: { glibcVersionRuntime?: string };
    sharedObjects: string[];
  };
  // The address sanitizer replaces glibc's allocator, which then has nothing to release.
  const isSanitized = sharedObjects.some((path) => path.includes("libasan"));
  // Parsing and compiling this process's modules has left free pages between allocated ones.
  equal(await trimAllocator(), header.glibcVersionRuntime !== undefined && !isSanitized);
});
