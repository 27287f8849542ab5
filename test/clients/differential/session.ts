// Runs the steps of scripts on a store. Each script has a session, which gives it its own timestamps.

import { forEachConcurrently } from "@sampan/env/async";
import type { Timestamp } from "@sampan/kv/core";
import { essentials } from "./essentials.ts";
import {
  type Action,
  epoch,
  type Fields,
  isTimestamp,
  type MethodName,
  mapScalars,
  type Request,
  type RequestOf,
  type ResponseOf,
  type Step,
  safePoint,
  span,
  withoutDefaults,
} from "./script.ts";
import type { Store } from "./store.ts";

/** The scripts of a wave start on an empty store. */
export interface WaveOptions {
  /** At most 512, so that their ticks fit into a millisecond. */
  readonly size: number;
  /** The scripts run one at a time, because their results depend on the store's max_ts. */
  readonly needsMaxTs?: boolean;
}

interface Place {
  readonly prefix: Buffer;
  /** The start of the reserved milliseconds. */
  readonly reserved: Timestamp;
  /** The script's position among those that share the milliseconds. */
  readonly slot: number;
  readonly collect: (safePoint: Timestamp) => Promise<void>;
}

const queuePollMs = 2;

export class Session {
  readonly steps: Step[] = [];
  readonly prefix: Buffer;
  readonly #store: Store;
  readonly #collect: Place["collect"];
  readonly #epoch: Timestamp;
  readonly #safePoint: Timestamp;
  readonly #queued = new Map<Timestamp | undefined, Promise<object>>();

  constructor(store: Store, { prefix, reserved, slot, collect }: Place) {
    this.prefix = prefix;
    this.#store = store;
    this.#collect = collect;
    this.#epoch = reserved + BigInt(slot * span.logical);
    this.#safePoint = reserved + safePoint - epoch;
  }

  async send<Name extends MethodName>(method: Name, request: RequestOf<Name>) {
    return (await this.perform(method, request as Request)) as ResponseOf<Name>;
  }

  /** Adds a step, and returns the store's whole response. */
  async perform(action: Action, request: Request): Promise<object> {
    const sent = mapScalars(request, (value) => {
      if (value === safePoint) return this.#safePoint;
      return isTimestamp(value, epoch) ? value - epoch + this.#epoch : value;
    });
    const response = mapScalars(await this.#run(action, sent), (value) => {
      if (value === this.#safePoint) return safePoint;
      return isTimestamp(value, this.#epoch) ? value - this.#epoch + epoch : value;
    });
    const reduced = essentials(response as Fields);
    this.steps.push({ action, request: withoutDefaults(request), response: reduced });
    return response;
  }

  /** Waits for the requests that are still queued, so that none outlives the wave. */
  async close(): Promise<void> {
    await Promise.all(this.#queued.values());
  }

  async #run(action: Action, request: Request): Promise<object> {
    switch (action) {
      case "queue":
        return this.#queue(request);
      case "wake":
        return this.#queued.get(request.startVersion) ?? {};
      case "pause":
        return this.#store.clock.sleep(request.ms ?? 0).then(() => ({}));
      case "collect":
        return this.#collect(this.#safePoint).then(() => ({}));
      case "GetLockWaitInfo":
        return { entries: await this.#waits() };
      default:
        return (await this.#store.call(action, request as RequestOf<MethodName>)) as object;
    }
  }

  async #queue(request: Request): Promise<object> {
    let hasEnded = false;
    const response = this.#store.call("KvPessimisticLock", request);
    this.#queued.set(request.startVersion, response);
    const end = () => (hasEnded = true);
    response.then(end, end);
    while (!hasEnded) {
      await this.#store.clock.sleep(queuePollMs);
      const waits = await this.#waits();
      if (waits.some(({ txn }) => txn === request.startVersion)) return { isQueued: true };
    }
    return response;
  }

  /** Returns the waits for this script's keys, the oldest transaction first. */
  async #waits() {
    const { entries } = await this.#store.call("GetLockWaitInfo", {});
    return entries
      .filter(({ key }) => this.prefix.equals(key.subarray(0, this.prefix.length)))
      .sort((a, b) => Number(a.txn - b.txn));
  }
}

/** Runs one wave of scripts, and then deletes their keys. */
export async function runWave<Item extends { readonly prefix: Buffer }>(
  store: Store,
  items: readonly Item[],
  { needsMaxTs = false }: WaveOptions,
  run: (session: Session, item: Item) => Promise<void>,
): Promise<void> {
  const shared = needsMaxTs ? null : await store.reserve("past");
  // The safe point advances once every script has asked for that, or has ended.
  const early = new Set(items);
  let release = (): void => undefined;
  const allReady = new Promise<void>((resolve) => (release = resolve));
  const arrive = (item: Item) => early.delete(item) && early.size === 0 && release();
  let collected: Promise<void> | null = null;
  const slots = [...items.entries()];
  await forEachConcurrently(slots, needsMaxTs ? 1 : items.length, async ([slot, item]) => {
    const collect = (point: Timestamp) => {
      arrive(item);
      collected ??= allReady.then(() => store.collect(point));
      return collected;
    };
    const reserved = shared ?? (await store.reserve("future"));
    const session = new Session(store, { prefix: item.prefix, reserved, slot, collect });
    await run(session, item).finally(() => arrive(item));
    await session.close();
  });
  await store.clear();
}
