// Has the leaders of regions add and remove peers, one order after the other, as core's `nextOrder` says.
// What comes of an order shows in the next report; one that is lost is given again.

import { type Env, errorMessage, IoError } from "@sampan/env";
import {
  type LedRegion,
  nextOrder,
  type PeerId,
  type PeerOrder,
  type PeerWish,
  type PlacedStore,
  type Region,
  type RegionId,
  type StoreId,
} from "../core/index.ts";
import type { Ids } from "./ids.ts";
import type { Regions } from "./regions.ts";
import type { StoreMessage, Stores } from "./stores.ts";

/** What a store does when it is asked. */
export interface StoreCommands {
  /** Splits a region at region keys. Where it cannot, the region stays as it is. */
  split(region: Region, keys: readonly Uint8Array[]): Promise<void>;
  /** Has others keep a region that it leads. Null: it keeps all of its regions alone. */
  readonly place: ((region: Region, order: PeerOrder) => Promise<void>) | null;
}

export interface SchedulerParts {
  readonly ids: Ids;
  readonly regions: Regions;
  readonly stores: Stores;
  readonly commands: ReadonlyMap<StoreId, StoreCommands>;
}

export interface SchedulerOptions {
  /** Peers of each region. */
  readonly replicas: number;
  /** Without a word for so long a store has lost what it had: its regions get other peers. */
  readonly storeDownMs: number;
}

const lookMs = 500;
/** Who says nothing for so long, several beats, is given nothing. */
export const silentMs = 7_000;
/** An order of which nothing came is given again. */
const againMs = 3_000;
/** New peers at once: each is sent all data of its region. */
const addingMax = 8;

export class Scheduler {
  readonly #env: Env;
  readonly #parts: SchedulerParts;
  readonly #options: SchedulerOptions;
  readonly #startedAt: number;
  /** Monotonic. */
  readonly #heardAt = new Map<StoreId, number>();
  readonly #given = new Map<RegionId, { readonly name: string; readonly at: number }>();

  constructor(env: Env, parts: SchedulerParts, options: SchedulerOptions) {
    this.#env = env;
    this.#parts = parts;
    this.#options = options;
    this.#startedAt = env.clock.monotonic();
  }

  /** The store lives. */
  heard(store: StoreId): void {
    this.#heardAt.set(store, this.#env.clock.monotonic());
  }

  /** Since when it has said nothing; of before a restart nothing is known. */
  silenceMs(store: StoreId): number {
    return this.#env.clock.monotonic() - (this.#heardAt.get(store) ?? this.#startedAt);
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#env.clock.sleep(lookMs, signal).catch(() => undefined);
      if (!signal.aborted && this.#parts.regions.isBootstrapped) await this.#look();
    }
  }

  async #look(): Promise<void> {
    const { commands, regions } = this.#parts;
    const { replicas } = this.#options;
    const all = regions.scan(Buffer.alloc(0), null, null);
    const led = all.flatMap((region) => regions.ledBy(region) ?? []);
    let stores = this.#placed(led);
    // Before all leaders have been heard, nobody knows what a store has.
    if (led.length === all.length) await this.#buryEmpty(stores);
    // One at a time: the next one is to see what has come of it, or all would go to the same store, and back.
    let mayBalance = led.every((one) => this.#isDue(one));
    let adding = all.filter(({ peers }) => {
      return peers.length > replicas || peers.some(({ role }) => role === "learner");
    }).length;
    for (const one of led) {
      const { leader, region } = one;
      const place = commands.get(leader)?.place ?? null;
      if (place === null || !this.#isDue(one)) continue;
      const needed = nextOrder(one, stores, { replicas, mayBalance: false });
      const wish = needed ?? nextOrder(one, stores, { replicas, mayBalance });
      if (wish === null || (wish.type === "add" && adding >= addingMax)) continue;
      if (needed === null) mayBalance = false;
      if (wish.type === "add") adding += 1;
      if (wish.type === "hand-over") stores = afterHandOver(stores, one, wish.peer);
      this.#given.set(region.id, { name: nameOf(one), at: this.#env.clock.monotonic() });
      const order = await this.#orderOf(wish);
      this.#env.log.info("a region's peers change", { region: region.id, leader, ...wish });
      place(region, order).catch((error: unknown) => {
        if (!(error instanceof IoError)) throw error;
        const what = { region: region.id, error: errorMessage(error) };
        this.#env.log.debug("a region's peers stay as they are", what);
      });
    }
  }

  async #buryEmpty(stores: readonly PlacedStore[]): Promise<void> {
    for (const { id, peers } of stores) {
      if (peers > 0 || !this.#parts.stores.isLeaving(id)) continue;
      await this.#parts.stores.bury(id);
      this.#env.log.info("a store has left the cluster", { store: id });
    }
  }

  /** Nothing was ordered lately, or it has been done. */
  #isDue(led: LedRegion): boolean {
    const given = this.#given.get(led.region.id);
    if (given === undefined || given.name !== nameOf(led)) return true;
    return this.#env.clock.monotonic() - given.at >= againMs;
  }

  async #orderOf(wish: PeerWish): Promise<PeerOrder> {
    if (wish.type !== "add") return wish;
    const [id = 0] = await this.#parts.ids.allocate(1);
    return { type: "add", peer: { id, storeId: wish.storeId } };
  }

  #placed(led: readonly LedRegion[]): readonly PlacedStore[] {
    const peers = new Map<StoreId, number>();
    const leaders = new Map<StoreId, number>();
    for (const { leader, region } of led) {
      leaders.set(leader, (leaders.get(leader) ?? 0) + 1);
      for (const { storeId } of region.peers) peers.set(storeId, (peers.get(storeId) ?? 0) + 1);
    }
    const present = this.#parts.stores.all().filter(({ id }) => !this.#parts.stores.hasLeft(id));
    const evicted = this.#parts.stores.evicted();
    return present.map((store) => {
      const id = Number(store.id);
      const silence = this.silenceMs(id);
      return {
        ...{ id, peers: peers.get(id) ?? 0, leaders: leaders.get(id) ?? 0 },
        isUp: silence < silentMs,
        isLeaving: this.#parts.stores.isLeaving(id) || silence >= this.#options.storeDownMs,
        isEvicted: evicted.includes(store.id),
        place: placeOf(store.labels ?? []),
      };
    });
  }
}

/** Counted ahead, or all leaders of an evicted store would go to the same other one. */
function afterHandOver(
  stores: readonly PlacedStore[],
  { leader, region }: LedRegion,
  heir: PeerId,
): readonly PlacedStore[] {
  const to = region.peers.find(({ id }) => id === heir)?.storeId;
  return stores.map((store) => {
    const gain = Number(store.id === to) - Number(store.id === leader);
    return { ...store, leaders: store.leaders + gain };
  });
}

/** As TiKV's clusters name them, the widest first. */
const placeLabels = ["zone", "rack", "host"];

function placeOf(labels: NonNullable<StoreMessage["labels"]>): readonly string[] {
  const named = placeLabels.map((name) => labels.find(({ key }) => key === name)?.value);
  return named.filter((value) => value !== undefined);
}

/** Another one when anything has come of an order. */
function nameOf({ leader, pending, region }: LedRegion): string {
  return [region.epoch.confVersion, region.epoch.version, leader, ...pending].join(" ");
}
