import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { IoError } from "@sampan/env";
import type { SideFiles } from "../../base/blobs/side-files.ts";
import { repository } from "../../base/meta/testing/meta-world.ts";
import { encodeFile, encodeRow, partName, runName } from "./format.ts";
import { readParts } from "./reader.ts";

const run = runName("0000000001-00000000-00000000", 1, "00000000");
const numbers = Array.from({ length: 30 }, (_, at) => at);
const parts = numbers.map((at) => partName(run, at));

/** Each part has one row. Later parts answer sooner, and those from `failsFrom` on fail. */
function open(failsFrom = parts.length) {
  const reads = { open: 0, most: 0, count: 0 };
  const read: SideFiles["read"] = async (_, name) => {
    const at = parts.indexOf(name);
    reads.count += 1;
    reads.most = Math.max(reads.most, ++reads.open);
    for (let turn = at; turn < parts.length; turn += 1) await setImmediate();
    reads.open -= 1;
    if (at >= failsFrom) throw new IoError("io", `cannot read part ${at}`);
    const of = { repository: repository(`library/r${100 + at}`), createdMs: at };
    return encodeFile(name, [encodeRow({ run: 1, entry: { type: "repository", ...of } })]);
  };
  const source = { sideFiles: { read } as SideFiles, onFault: () => assert.fail() };
  const seen: unknown[] = [];
  async function readAll() {
    for await (const { entry } of readParts(source, parts))
      seen.push("createdMs" in entry && entry.createdMs);
  }
  return { reads, seen, readAll };
}

test("the parts of a run are read eight at a time, and their rows come in order", async () => {
  const { reads, seen, readAll } = open();
  await readAll();
  assert.deepEqual(seen, numbers);
  assert.deepEqual(reads, { open: 0, most: 8, count: parts.length });
});

test("a part that cannot be read fails the pass after the rows before it", async () => {
  const { seen, readAll } = open(12);
  await assert.rejects(readAll(), /cannot read part 12/);
  assert.deepEqual(seen, numbers.slice(0, 12));
});
