// A consumer of change feeds for tests. It records what it gets, and can be paused.

import assert from "node:assert/strict";
import type { Clock } from "@sampan/env";
import { encodeRegionKey, isBeforeEnd, latest, type Timestamp } from "../../../core/index.ts";
import { boundsOf, SafeRanges } from "../../../core/safe-ranges.ts";
import type { Store } from "../../store.ts";
import type { Change, FeedEvent, ResolvedSpan } from "../change-feed.ts";
import { IdleSpans } from "../idle-spans.ts";

export class Consumer {
  checkpoint: Timestamp;
  endsAtBypass = false;
  readsDeletions = false;
  readsIdle = true;
  /** Awaited after each event. */
  onEvent: (event: FeedEvent) => Promise<void> | void = () => undefined;
  /** By `key@commitTs`. */
  readonly values = new Map<string, string | null>();
  repeats = 0;
  end: Extract<FeedEvent, { type: "collected" }> | null = null;
  readonly #spans = new Map<string, ResolvedSpan>();
  readonly #clock: Clock;
  readonly #stop = new AbortController();

  constructor(clock: Clock, checkpoint: Timestamp) {
    this.#clock = clock;
    this.checkpoint = checkpoint;
  }

  async follow({ feed }: Store): Promise<void> {
    assert.ok(feed !== undefined);
    const { endsAtBypass, readsDeletions, readsIdle } = this;
    const request = { checkpoint: () => this.checkpoint, endsAtBypass, readsDeletions, readsIdle };
    const idle = new IdleSpans();
    for await (const event of feed.follow(request, this.#stop.signal)) {
      if (event.type === "collected") this.end = event;
      else if (event.type === "changes") for (const change of event.changes) this.#add(change);
      else if (event.type === "idle") {
        idle.update(event, this.checkpoint);
        for (const span of idle.all()) this.#resolve(span);
      } else for (const span of event.spans) this.#resolve(span);
      await this.onEvent(event);
    }
  }

  stop(): void {
    this.#stop.abort();
  }

  /** The timestamp up to which all keys are resolved. */
  get resolvedTs(): Timestamp {
    const ranges = new SafeRanges();
    for (const span of this.#spans.values()) ranges.raise(boundsOf(span.region), span.resolvedTs);
    return ranges.least().safeTs;
  }

  /** Waits on the simulated clock. */
  async untilResolved(timestamp: Timestamp): Promise<void> {
    for (let waits = 0; this.resolvedTs < timestamp; waits += 1) {
      assert.equal(this.end, null);
      assert.ok(waits < 600, `resolved only up to ${this.resolvedTs}, not ${timestamp}`);
      await this.#clock.sleep(100);
    }
  }

  #resolve(span: ResolvedSpan): void {
    assert.ok(span.fromTs <= this.checkpoint);
    const name = `${span.region.id}/${span.region.epoch.version}`;
    const resolvedTs = latest(span.resolvedTs, this.#spans.get(name)?.resolvedTs ?? 0n);
    this.#spans.set(name, { ...span, resolvedTs });
  }

  #add({ commitTs, key, value }: Change): void {
    const name = `${Buffer.from(key)}@${commitTs}`;
    if (this.values.has(name)) this.repeats += 1;
    else {
      const at = encodeRegionKey("memcomparable", key);
      for (const { region, resolvedTs } of this.#spans.values()) {
        const isInside = Buffer.compare(region.startKey, at) <= 0 && isBeforeEnd(at, region.endKey);
        assert.ok(
          !isInside || commitTs > resolvedTs,
          `${name} came after ${resolvedTs} was resolved`,
        );
      }
    }
    this.values.set(name, value === null ? null : String(Buffer.from(value)));
  }
}
