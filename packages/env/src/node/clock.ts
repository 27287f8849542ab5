// The system clock. This is the only file that uses Node's timers.

import { performance } from "node:perf_hooks";
import type { Clock, Timer } from "../env.ts";
import { assert } from "../errors.ts";
import { sleepOn } from "../sleep.ts";

/** Node fires a timer immediately if its delay exceeds a signed 32-bit integer. */
const waitMsMax = 2 ** 31 - 1;

export function createNodeClock(): Clock {
  return {
    now: Date.now,
    monotonic,
    timer,
    sleep: (ms, signal) => sleepOn(timer, ms, signal),
    afterIo: setImmediate,
  };
}

function monotonic(): number {
  return performance.now();
}

function timer(ms: number, fire: () => void): Timer {
  assert(Number.isFinite(ms), `a timer of ${ms} ms`);
  const due = monotonic() + ms;
  let handle: NodeJS.Timeout | null = null;
  let keepsAlive = true;

  // libuv counts whole milliseconds, so a timer may fire slightly early. In that case, and for
  // delays above Node's limit, wait for the remainder.
  const wait = (): void => {
    const left = due - monotonic();
    if (left <= 0) {
      handle = null;
      fire();
      return;
    }
    handle = setTimeout(wait, Math.min(Math.ceil(left), waitMsMax));
    if (!keepsAlive) handle.unref();
  };

  handle = setTimeout(wait, Math.min(Math.max(Math.ceil(ms), 0), waitMsMax));
  return {
    cancel: () => {
      if (handle !== null) clearTimeout(handle);
      handle = null;
    },
    unref: () => {
      keepsAlive = false;
      handle?.unref();
    },
  };
}
