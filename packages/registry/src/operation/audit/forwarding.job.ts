// Forwards the audit log to the syslog server of `audit_log_forward_endpoint`, in order and at least
// once. The cursor moves only after the server has read a batch.

import { hostname } from "node:os";
import { type Env, IoError } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type ApiEvent,
  atOnce,
  countLogged,
  findForwarded,
  type LogEvent,
  type Loop,
  loop,
  type Next,
  readConfiguration,
  readEvents,
  readHead,
  syslogLine,
  withSnapshot,
} from "../../base/index.ts";
import { auditForwardingStuck } from "./forwarding.health.ts";
import { releaseLease, takeLease } from "./forwarding.store.ts";
import { sendToSyslog } from "./syslog-client.ts";

const pollMs = 2_000;
const backoff = { firstMs: 2 * pollMs, maxMs: 30_000 };
const batchEvents = 500;

export interface AuditForwarderDeps {
  readonly store: Store;
  readonly entryOf: (event: LogEvent) => ApiEvent;
}

export function createAuditForwarder(env: Env, { store, entryOf }: AuditForwarderDeps): Loop {
  /** Where the cursor was when the last round found entries to send. */
  let lastAfter: number | null = null;

  /** Forwards at most one batch. */
  async function run(signal: AbortSignal): Promise<Next> {
    const batch = await withSnapshot(store, readBatch);
    if (batch === null) return {};
    const { endpoint, after, last, events } = batch;
    const isStalled = after === lastAfter;
    lastAfter = after;
    const owner = env.random.uuid();
    if (!(await takeLease(store, { owner, after, nowMs: env.clock.now() }))) return { isStalled };
    const sender = { hostname: hostname(), pid: process.pid };
    const text = events
      .filter(({ audit }) => audit !== "disabled")
      .map((event) => syslogLine(entryOf(event), sender))
      .join("");
    const sent = await sendToSyslog(env, { endpoint, text }, signal);
    await releaseLease(store, owner, sent.ok ? last : after);
    if (!sent.ok) throw new IoError("unavailable", `cannot send to ${endpoint}: ${sent.error}`);
    const count = batch.logged - events.length;
    if (count > 0) env.log.warn("audit log entries were purged before forwarding", { count });
    return batch.more ? atOnce : {};
  }

  const timing = { everyMs: pollMs, delayMs: pollMs, retry: backoff };
  return loop({
    name: "audit log forwarding",
    effects: ["sends", "acts-as-original"],
    ...timing,
    finding: auditForwardingStuck,
    run,
  });
}

/** Returns null if there is nothing to forward. While forwarding is off, it reads one key. */
async function readBatch(reader: Reader) {
  const after = await findForwarded(reader);
  if (after === null) return null;
  const head = (await readHead(reader)).seq;
  if (after >= head) return null;
  const { events, more } = await readEvents(reader, { after, limit: batchEvents });
  const last = more ? (events.at(-1)?.seq ?? head) : head;
  const { audit_log_forward_endpoint: endpoint } = await readConfiguration(reader);
  return { endpoint, after, last, events, more, logged: await countLogged(reader, after, last) };
}
