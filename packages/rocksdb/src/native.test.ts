// Runs in its own process, because the addon must not be loaded yet.

import { equal } from "node:assert/strict";
import { test } from "node:test";
import { loadNative, trimAllocator } from "./native.ts";

test("trimAllocator releases free pages, but does not load the addon", async () => {
  equal(await trimAllocator(), false);
  await loadNative();
  // Parsing and compiling this process's modules has left free pages between allocated ones.
  const report = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  equal(await trimAllocator(), report.header.glibcVersionRuntime !== undefined);
});
