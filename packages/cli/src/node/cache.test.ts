// `sampan agent cache` on the data directory of a stopped agent.

import { deepEqual, equal, match } from "node:assert/strict";
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { main } from "../main.ts";
import { createTestTerminal } from "../testing/terminal.ts";

const hex = "ab".repeat(32);

test("blobs and files are listed, and a removal waits for the agent", async (context) => {
  const data = await mkdtemp(join(tmpdir(), "sampan-cache-"));
  context.after(() => rm(data, { recursive: true }));
  const run = async (role: string, ...words: string[]) => {
    const terminal = createTestTerminal();
    const code = await main([role, "cache", ...words, "--data", data], terminal);
    return code === 0 ? terminal.output() : `${code} ${terminal.errors()}`;
  };
  match(await run("agent", "list"), /^1 .*start the agent first, or correct --data/);

  const removals = join(data, "pieces", "removals");
  await mkdir(removals, { recursive: true });
  await writeFile(join(data, "FORMAT"), '{"format":"sampan-agent","version":1}');
  const journal = Buffer.alloc(36);
  journal.writeBigUInt64BE(2048n, journal.write("sampan-pieces 1\n"));
  for (const kind of ["sha256", "file"]) {
    await writeFile(join(data, "pieces", `${kind}-${hex}.notes`), journal);
  }
  const listed = await run("agent", "list");
  // A partial blob is listed with the size of its stored pieces.
  match(listed, /^sha256:abababababab +blob +0 B \(partial\)/m);
  match(listed, /^file:abababababab +file /m);
  match(await run("supernode", "list"), /^1 .*is the data directory of an agent/);

  match(await run("agent", "remove"), /^1 .*specify either digests or --all/);
  match(await run("agent", "remove", "abab"), /^1 .*abab is ambiguous/);
  deepEqual(await readdir(removals), []);
  equal(await run("agent", "remove", "FILE:AB", "--no-wait"), `pending file:${hex}\n`);
  deepEqual(await readdir(removals), [`file-${hex}`]);
});
