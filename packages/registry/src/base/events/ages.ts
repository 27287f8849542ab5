// Finds the events that are old enough to purge. An event's time may come from a wrong clock, and the
// hash chain forbids correcting it, so the order of the log decides: no event is older than one before
// it, and one whose time is not believed is as old as the next whose time is.

import { type Env, trustedTime } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../meta/snapshot.ts";
import { readEvents } from "./log.ts";
import { breathMs, pageEvents } from "./purge.ts";

export interface EventAge {
  /** The search starts after this sequence number. */
  readonly after: number;
  readonly keptMs: number;
  /** The last event that no reader is waiting for. */
  readonly lastRead: number;
}

/** An unread event stays this much longer. A dead syslog server cannot fill the store. */
const unreadGraceMs = 30 * 24 * 3_600_000;

/** Yields consecutive spans of old events, about a page at a time. */
export async function* oldSpans(
  env: Env,
  store: Store,
  { after, keptMs, lastRead }: EventAge,
  signal: AbortSignal,
): AsyncGenerator<{ readonly after: number; readonly last: number }> {
  const time = trustedTime(env.clock);
  for (let [read, yielded] = [after, after]; ;) {
    signal.throwIfAborted();
    const page = { after: read, limit: pageEvents };
    const { events, more } = await withSnapshot(store, (reader) => readEvents(reader, page));
    const believed = events.filter(({ occurredMs }) => time.believe(occurredMs) !== null);
    const young = believed.findIndex(
      ({ seq, occurredMs }) =>
        time.ageOf(occurredMs) <= keptMs + (seq > lastRead ? unreadGraceMs : 0),
    );
    const last = (young === -1 ? believed.at(-1) : believed[young - 1])?.seq ?? yielded;
    if (last > yielded) yield { after: yielded, last };
    if (young !== -1 || !more) return;
    [read, yielded] = [events.at(-1)?.seq ?? read, last];
    await env.clock.sleep(breathMs, signal);
  }
}
