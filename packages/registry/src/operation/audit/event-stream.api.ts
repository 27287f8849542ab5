// Streams the audit log as server-sent events (HTML standard, section 9.2). Each has its sequence
// number as `id`, so that a client can resume after a lost connection (`Last-Event-ID`).

import { Readable } from "node:stream";
import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { revalidateMs } from "../../access/index.ts";
import { type ApiEvent, createEventFollower, type LogEvent } from "../../base/index.ts";

/** Concurrent streams per process. Further clients must retry later. */
const streamsMax = 128;
/** Streams per user. Any user may open streams, and one user must not take them all. */
const streamsOfUserMax = 32;
/** An idle stream sends a comment at this interval, so that proxies do not close the connection. */
const quietMs = 15_000;
/** How often the caller's permission is checked again, to meet the same bound as other requests. */
const pollMs = revalidateMs / 2;
/** A stream ends after this time, and the client reconnects. */
const lifeMs = 10 * 60_000;

export interface EventStreams {
  /** Returns null if there are too many streams in total or for this user, or after `end`. */
  open(what: Followed): Promise<Readable | null>;
  /** Ends all streams and rejects new ones, so that they do not delay a shutdown. */
  end(): void;
}

export interface Followed {
  readonly user: string;
  /** Streams the events after this sequence number, or only new events if null. */
  readonly after: number | null;
  /** Returns true if the event is to be sent. */
  holds(event: LogEvent): boolean;
  show(event: LogEvent): ApiEvent;
  /** Returns false if the caller has lost access to some of the events. The stream then ends. */
  mayStill(): Promise<boolean>;
}

export function createEventStreams(env: Env, deps: { readonly store: Store }): EventStreams {
  const follower = createEventFollower(env, deps);
  /** The user of each open stream. */
  const open = new Map<AbortController, string>();
  let isEnded = false;

  async function* textOf(
    after: number,
    { holds, show, mayStill }: Followed,
    life: AbortController,
  ): AsyncGenerator<string> {
    const beganMs = env.clock.monotonic();
    let checkedMs = beganMs;
    let sentMs = beganMs;
    try {
      yield `retry: 1000\nid: ${after}\n\n`;
      for await (const page of follower.follow(after, pollMs, life.signal)) {
        const nowMs = env.clock.monotonic();
        if (nowMs - checkedMs >= pollMs) {
          if (!(await mayStill())) return;
          checkedMs = nowMs;
        }
        const text = page.filter(holds).map(show).map(eventText).join("");
        // If all events were filtered out, a comment reports the last sequence number instead.
        const isDue = page.length > 0 || nowMs - sentMs >= quietMs;
        if (isDue) yield text === "" ? `: ${page.at(-1)?.seq ?? "quiet"}\n\n` : text;
        if (isDue) sentMs = nowMs;
        if (nowMs - beganMs >= lifeMs) return;
      }
    } finally {
      open.delete(life);
    }
  }

  return {
    async open(followed) {
      const { user, after } = followed;
      const from = after ?? (await follower.newest());
      const own = [...open.values()].filter((other) => other === user);
      if (isEnded || open.size >= streamsMax || own.length >= streamsOfUserMax) return null;
      const life = new AbortController();
      open.set(life, user);
      const stream = Readable.from(textOf(from, followed, life));
      stream.once("close", () => {
        life.abort();
        open.delete(life);
      });
      return stream;
    },
    end() {
      isEnded = true;
      for (const life of open.keys()) life.abort();
    },
  };
}

function eventText(entry: ApiEvent): string {
  return `id: ${entry.id}\ndata: ${JSON.stringify(entry)}\n\n`;
}
