import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { createNodeEnv } from "../node/index.ts";
import { err, ok, type Result } from "../result.ts";
import { Reloadable } from "./reloadable.ts";

type Read = Result<string, string>;

function following(reads: (Read | Promise<Read>)[], speed = 1) {
  const lines: string[] = [];
  const stream = { write: (line: string) => lines.push(JSON.parse(line).msg) };
  const { clock, log } = createNodeEnv({
    service: "test",
    log: { level: "info", format: "json", stream },
  });
  const sleep = (ms: number, signal?: AbortSignal) => clock.sleep(ms / speed, signal);
  const read = async (): Promise<Read> => reads.shift() ?? err("read too often");
  const options = { noun: "key", first: "old", read, mustSettle: true };
  const env = { log, clock: { ...clock, monotonic: () => 0, sleep } };
  return { lines, key: new Reloadable<string>(env, options) };
}

test("an unusable source keeps the last value and is logged once", async () => {
  const { key, lines } = following([err("gone"), err("gone"), ok("new"), ok("new")]);
  deepEqual([await key.latest(), await key.latest(), await key.latest()], ["old", "old", "new"]);
  deepEqual(lines, ["gone; the old key stays in use", "reloaded the key"]);
});

test("a value that is still changing is not used", async () => {
  const { key } = following([ok("ne"), ok("new"), ok("new"), ok("new")]);
  deepEqual([await key.latest(), await key.latest()], ["old", "new"]);
});

test("concurrent callers share a read, and a recent read is not repeated", async () => {
  const reads = [ok("old"), ok("new")];
  const { key } = following(reads);
  await Promise.all([key.latest(), key.latest()]);
  await key.latest(1_000);
  equal(reads.length, 1);
});

test("a source that hangs gives the last value, and is not read again meanwhile", async () => {
  const reads = [new Promise<Read>(() => undefined), ok("new")];
  const { key } = following(reads, 1_000);
  deepEqual([await key.latest(), await key.latest(), reads.length], ["old", "old", 1]);
});
