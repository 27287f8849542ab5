import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openUnsentPulls } from "./unsent-pulls.ts";

test("unsent pulls are loaded at the next start, and a damaged file gives a warning", async (context) => {
  const cache = await mkdtemp(join(tmpdir(), "unsent-pulls-"));
  context.after(() => rm(cache, { recursive: true, maxRetries: 5 }));
  const warnings: string[] = [];
  const log = {
    ...createSimulatedWorld(1).env.log,
    warn: (text: string) => void warnings.push(text),
  };
  const pulls = [{ repository: "host/app", digest: `sha256:${"a".repeat(64)}`, pulledMs: 5 }];
  await (await openUnsentPulls(log, cache)).save(pulls);
  assert.deepEqual([(await openUnsentPulls(log, cache)).loaded, warnings], [pulls, []]);

  const damaged = ["", "[{", "{}", "[null]", JSON.stringify([{ ...pulls[0], digest: "../x" }])];
  for (const text of damaged) {
    await writeFile(join(cache, "unsent-pulls.json"), text);
    assert.deepEqual((await openUnsentPulls(log, cache)).loaded, []);
  }
  assert.equal(warnings.length, damaged.length);
});
