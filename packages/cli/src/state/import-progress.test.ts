// The progress line of `sampan import harbor`.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { followProgress } from "./import-progress.ts";

test("a wait is shown until the next progress, and no timer outlives the import", () => {
  const shown: string[] = [];
  const timers = new Set<() => void>();
  const timer = (_: number, fire: () => void) => {
    timers.add(fire);
    return { cancel: () => void timers.delete(fire) };
  };
  const wait = () => [...timers][0]?.();
  const progress = followProgress({ show: (text) => shown.push(text), close() {} }, { timer });
  progress.show("copying");
  wait();
  wait();
  progress.show("comparing");
  wait();
  progress.close();
  progress.show("copying");
  equal(timers.size, 0);
  deepEqual(shown, [
    "copying",
    "waiting 15 s for Harbor or Sampan; copying",
    "waiting 30 s for Harbor or Sampan; copying",
    "comparing",
    "waiting 15 s for Harbor or Sampan; comparing",
  ]);
});
