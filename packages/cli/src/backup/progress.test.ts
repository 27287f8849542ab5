import assert from "node:assert/strict";
import test from "node:test";
import { createTestTerminal } from "../testing/terminal.ts";
import { createProgressLine } from "./progress.ts";

function showEachSecond(columns: number | null, seconds: number): string {
  const terminal = { ...createTestTerminal(), errorColumns: () => columns };
  let nowMs = 0;
  const line = createProgressLine(terminal, { monotonic: () => nowMs });
  for (; nowMs < seconds * 1000; nowMs += 1000) line.show(`${nowMs / 1000} of many blobs`);
  line.warn("slow");
  line.close();
  return terminal.errors();
}

test("a log gets a line every ten seconds", () => {
  const lines = "sampan: 10 of many blobs\nsampan: 20 of many blobs\nsampan: slow\n";
  assert.equal(showEachSecond(null, 25), lines);
});

test("a terminal gets one line that fits, which is erased before a message", () => {
  const frames = showEachSecond(10, 2).split("\r\u001b[K");
  assert.deepEqual(frames, ["", "0 of many", "1 of many", "sampan: slow\n"]);
});
