// Returns the memory that a server's start has left behind to the operating system.
//
// Loading modules grows V8's young generation to its maximum of 32 MB. V8 shrinks it only during a
// garbage collection, which an idle server rarely has. It grows again when requests need it.

import { setImmediate } from "node:timers/promises";

/** Runs a full, compacting garbage collection. It blocks the thread, so call it only at the start. */
export async function releaseMemory(): Promise<void> {
  if (!process.features.inspector) return;
  // This is Node's only API for a collection that also shrinks the heap. The session opens no port.
  const { Session } = await import("node:inspector/promises");
  const session = new Session();
  session.connect();
  try {
    await session.post("HeapProfiler.collectGarbage");
  } finally {
    // V8 holds a lock while it delivers the response, and disconnecting takes the same lock.
    await setImmediate();
    session.disconnect();
  }
}
