// Works around a slowdown of `process.nextTick`, which Node's streams call several times per request.
//
// Each call creates a short-lived object. If a full garbage collection finds none alive, V8 drops
// their hidden class, and from then on creates every such object through its slow path. That costs
// a busy server about a tenth of its CPU time.

import { executionAsyncResource } from "node:async_hooks";

const retained: object[] = [];

/** Keeps one of those objects alive for the life of the process. */
export function keepNextTickFast(): void {
  process.nextTick(() => retained.push(executionAsyncResource()));
}
