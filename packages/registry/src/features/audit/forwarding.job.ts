// Forwards the audit log to the syslog server of `audit_log_forward_endpoint`, in order and at least
// once. The cursor moves only after the server has read a batch.

import { hostname } from "node:os";
import { type Env, errorMessage } from "@sampan/env";
import { onTicks, sleepUnlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import type { Reader, Store } from "@sampan/kv/txn";
import type { LogEvent } from "../../events/event.ts";
import { countLogged, readEvents, readHead } from "../../events/log.ts";
import { isStoreFailure } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { ApiEvent } from "../../schema/index.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import { findForwarded, releaseLease, takeLease } from "./forwarding.store.ts";
import { syslogLine } from "./syslog.core.ts";
import { sendMsMax, sendToSyslog } from "./syslog-client.ts";

const pollMs = 2_000;
const backoff = { firstMs: pollMs, maxMs: 30_000 };
const batchEvents = 500;
export const leaseMs = 3 * sendMsMax;

export interface AuditForwarder {
  /** Forwards at most one batch. `idle`: there is nothing to send, or another process sends it. */
  step(signal: AbortSignal): Promise<"idle" | "sent" | "more" | "failed">;
  run(signal: AbortSignal): Promise<void>;
}

export interface AuditForwarderDeps {
  readonly store: Store;
  readonly entryOf: (event: LogEvent) => ApiEvent;
}

export function createAuditForwarder(env: Env, deps: AuditForwarderDeps): AuditForwarder {
  const { store, entryOf } = deps;

  const step: AuditForwarder["step"] = async (signal) => {
    const batch = await withSnapshot(store, readBatch);
    if (batch === null) return "idle";
    const { endpoint, after, last, events } = batch;
    const owner = env.random.uuid();
    const nowMs = env.clock.now();
    if (!(await takeLease(store, { owner, after, nowMs, untilMs: nowMs + leaseMs }))) return "idle";
    const sender = { hostname: hostname(), pid: process.pid };
    const text = events
      .filter(({ audit }) => audit !== "disabled")
      .map((event) => syslogLine(entryOf(event), sender))
      .join("");
    const sent = await sendToSyslog(env, { endpoint, text }, signal);
    await releaseLease(store, owner, sent.ok ? last : after);
    if (!sent.ok) {
      env.log.warn("cannot forward the audit log; retrying", { endpoint, error: sent.error });
      return "failed";
    }
    const count = batch.logged - events.length;
    if (count > 0) env.log.warn("audit log entries were purged before forwarding", { count });
    return batch.more ? "more" : "sent";
  };

  async function run(signal: AbortSignal): Promise<void> {
    // The pause doubles with each failure. There is none while events are waiting.
    for (let pauses = 1; ; ) {
      await sleepUnlessAborted(
        onTicks(env.clock),
        pauses === 0 ? 0 : backoffMs(backoff, pauses - 1),
        signal,
      );
      if (signal.aborted) return;
      const outcome = await step(signal).catch((error: unknown) => {
        if (!isStoreFailure(error)) throw error;
        env.log.warn("cannot read the audit log to forward it", { error: errorMessage(error) });
        return "failed";
      });
      if (outcome === "failed") pauses += 1;
      else pauses = outcome === "more" ? 0 : 1;
    }
  }

  return { step, run };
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
