import { deepEqual } from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createEnds } from "../../suite.ts";
import { startSampan } from "../servers.ts";
import { compare } from "./compare.ts";
import { readRecording } from "./recording.ts";
import { runSequence } from "./sequence.ts";

test("Sampan responds as the recorded Harbor did, except where it is meant to differ", async (t) => {
  const ends = createEnds();
  t.after(() => ends.run());
  const workspace = { folder: await mkdtemp(join(tmpdir(), "sampan-")), atEnd: ends.add };
  ends.add(() => rm(workspace.folder, { recursive: true }));
  const sampan = await runSequence(workspace, await startSampan(workspace));
  deepEqual(compare(await readRecording(), sampan), { unexpected: [], outdated: [] });
});

test("a missing field, another value and a longer list differ, but an added field does not", () => {
  const harbor = { GET: { body: { a: null, b: 1, c: [] } } };
  deepEqual(compare(harbor, { GET: { body: { b: 2, c: [1], d: 1 } } }).unexpected, [
    "GET .body.a: Harbor null, Sampan nothing",
    "GET .body.b: Harbor 1, Sampan 2",
    "GET .body.c: Harbor [], Sampan [1]",
  ]);
});
