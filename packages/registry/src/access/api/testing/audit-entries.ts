// Reads the audit log in tests, after the sequencer has moved every pending event into it.

import { equal, ok } from "node:assert/strict";
import { createSequencer } from "../../../base/events/sequencer.ts";
import { outboxRows } from "../../../base/events/tables.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import type { ApiEvent } from "../../../base/schema/index.ts";
import type { Api } from "./api-world.ts";

/** The sequencer retries a failure for ever, so without this a broken test would hang. */
const drainTimeoutMs = 60_000;

export async function drainOutbox({ env, store }: Pick<Api, "env" | "store">): Promise<void> {
  const stop = new AbortController();
  const running = runLoops(env, [createSequencer(env, { store }, { owner: "test" })], stop.signal);
  const deadlineMs = env.clock.monotonic() + drainTimeoutMs;
  try {
    for (;;) {
      const snapshot = await store.snapshot();
      const pending = await snapshot.scan(outboxRows.range(), { limit: 1 });
      snapshot.release();
      if (pending.length === 0) break;
      ok(env.clock.monotonic() < deadlineMs, "the sequencer did not empty the outbox");
      await Promise.race([running, env.clock.sleep(10)]);
    }
  } finally {
    stop.abort();
    await running;
  }
}

/** Returns up to 1,000 entries that match the filter `q`, oldest first. */
export async function auditEntries(api: Api, q: string): Promise<ApiEvent[]> {
  await drainOutbox(api);
  const query = new URLSearchParams({ q, page_size: "0" });
  const response = await api.call(`GET /api/v2.0/auditlog-exts?${query}`);
  equal(response.status, 200, response.text);
  return response.json.toReversed();
}
