import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Latches } from "./latches.ts";

test("a range waits for earlier holders of its keys, and later ones wait for it", async () => {
  const latches = new Latches();
  const running = new Map<string, () => void>();
  for (const name of ["b", "b-d", "c", "d", "a-c", "e-f"]) {
    const [start = assert.fail(), end] = name.split("-").map((key) => Buffer.from(key));
    const run = () => new Promise<void>((resolve) => running.set(name, resolve));
    void (end === undefined ? latches.hold([start], run) : latches.holdRange(start, end, run));
  }
  for (const expected of [["b", "d", "e-f"], ["b-d"], ["a-c", "c"]]) {
    await setImmediate();
    assert.deepEqual([...running.keys()].sort(), expected);
    for (const end of running.values()) end();
    running.clear();
  }
});
