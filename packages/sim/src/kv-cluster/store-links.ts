// Carries Raft messages between the stores. Messages are lost, delayed, reordered and duplicated,
// outages drop or delay them, and snapshot transfers are aborted or damaged.

import { setMaxListeners } from "node:events";
import { type Clock, type Env, IoError } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import type { StoreId } from "@sampan/kv/core";
import type { Envelope, Store, TableChunk } from "@sampan/kv/store";
import { RaftSafety } from "../checkers/raft-safety.ts";
import type { Faults } from "../faults/faults.ts";
import type { Host } from "../faults/outages.ts";
import type { DiskSpace } from "./disk-space.ts";
import type { Network } from "./network.ts";

export interface LinkConditions {
  readonly delayMsMax: number;
  /** One message in this many is lost; 0 means none. */
  readonly messagesPerLoss: number;
  /** One message in this many is duplicated; 0 means none. */
  readonly messagesPerEcho: number;
  /** One snapshot transfer in this many is aborted; 0 means none. */
  readonly snapshotsPerAbort: number;
}

/** One process of a store. Messages that arrive while it is paused are delivered afterwards. */
export interface Endpoint {
  readonly host: Host;
  readonly clock: Clock;
  readonly store: Store;
  readonly crash: () => void;
}

export interface StoreLinksParts {
  readonly network: Network;
  readonly space: DiskSpace;
  readonly faults: Faults;
  readonly problem: (text: string) => void;
}

const calm: LinkConditions = {
  delayMsMax: 1,
  messagesPerLoss: 0,
  messagesPerEcho: 0,
  snapshotsPerAbort: 0,
};
/** Roughly the time that applying a snapshot takes. */
const ingestMsMax = 30;
/** A transfer of table files that is to fail does so within this many chunks. */
const faultChunksMax = 12;
const tableFaults = ["cut", "flip", "gap", "sender-crash", "receiver-crash"] as const;

export class StoreLinks {
  readonly #env: Env;
  readonly #parts: StoreLinksParts;
  readonly #safety = new RaftSafety();
  readonly #endpoints = new Map<StoreId, Endpoint>();
  /** Aborted when the store's process ends, which breaks its connections. */
  readonly #lives = new Map<StoreId, AbortController>();
  #conditions = calm;

  constructor(env: Env, parts: StoreLinksParts) {
    this.#env = env;
    this.#parts = parts;
  }

  injectFaults(conditions: LinkConditions): void {
    const aborts = conditions.snapshotsPerAbort > 0 && this.#parts.faults.plan("snapshot-abort");
    this.#conditions = aborts ? conditions : { ...conditions, snapshotsPerAbort: 0 };
  }

  calm(): void {
    this.#conditions = calm;
  }

  /** Registers the store's process, or removes it if `endpoint` is null. */
  serve(id: StoreId, endpoint: Endpoint | null): void {
    this.#lives.get(id)?.abort(new IoError("io", "connection reset"));
    const life = new AbortController();
    setMaxListeners(0, life.signal);
    this.#lives.set(id, life);
    if (endpoint === null) this.#endpoints.delete(id);
    else this.#endpoints.set(id, endpoint);
  }

  /** Returns null if the store is down or unreachable from the host. */
  reach(from: Host, to: StoreId): Store | null {
    const endpoint = this.#endpoints.get(to);
    if (endpoint === undefined) return null;
    return this.#parts.network.link(from, endpoint.host).heldMs > 0 ? null : endpoint.store;
  }

  send(from: StoreId, to: StoreId, envelope: Envelope): void {
    const wrong = this.#safety.check(envelope);
    if (wrong !== null) this.#parts.problem(wrong);
    this.#parts.space.sent(from, to, envelope);
    const sender = this.#endpoints.get(from);
    const receiver = this.#endpoints.get(to);
    if (sender === undefined) return;
    const { snapshot, type } = envelope.message;
    if (receiver === undefined) {
      if (type === "append" || type === "snapshot") this.#refuse(sender, envelope);
    } else if (snapshot !== null && this.#isOneIn(this.#conditions.snapshotsPerAbort)) {
      this.#abort(sender, receiver, envelope);
    } else this.#carry(sender, receiver, envelope);
  }

  /** Returns a store's transport for snapshots with table files. */
  tableSender(from: StoreId) {
    return async (
      to: StoreId,
      head: Envelope,
      chunks: AsyncIterable<TableChunk>,
      signal: AbortSignal,
    ): Promise<void> => {
      this.#parts.space.sent(from, to, head);
      const [sender, receiver] = [this.#endpoints.get(from), this.#endpoints.get(to)];
      const receive = receiver?.store.receiveTables;
      if (!sender || !receiver || !receive || this.reach(sender.host, to) === null) {
        throw new IoError("io", "connection refused");
      }
      const lives = [from, to].flatMap((id) => this.#lives.get(id)?.signal ?? []);
      const unlessBroken = <T>(work: Promise<T>): Promise<T> =>
        [signal, ...lives].reduce((each, end) => unlessAborted(each, end), work);
      const carried = this.#carryTables(sender, receiver, chunks);
      const next = () => unlessBroken(carried.next());
      await unlessBroken(receive(head, { [Symbol.asyncIterator]: () => ({ next }) }));
      this.#parts.faults.add("snapshot-tables");
    };
  }

  async *#carryTables(
    sender: Endpoint,
    receiver: Endpoint,
    chunks: AsyncIterable<TableChunk>,
  ): AsyncGenerator<TableChunk> {
    const { random } = this.#env;
    const link = () => this.#parts.network.link(sender.host, receiver.host);
    let untilFault = this.#isOneIn(this.#conditions.snapshotsPerAbort)
      ? random.int(faultChunksMax)
      : Infinity;
    await receiver.clock.sleep(link().delayMs);
    for await (const chunk of chunks) {
      await receiver.clock.sleep(link().heldMs + random.fraction());
      if (link().drops) return;
      const isDue = untilFault-- === 0 && this.#conditions !== calm;
      const fault = isDue ? tableFaults[random.int(tableFaults.length)] : undefined;
      if (fault !== undefined) this.#parts.faults.add(`snapshot-${fault}`);
      if (fault === "cut") return;
      if (fault === "sender-crash") this.#crashSoon(sender);
      if (fault === "receiver-crash") this.#crashSoon(receiver);
      if (fault === "flip" && chunk.type === "data") {
        const at = random.int(chunk.data.length);
        yield { ...chunk, data: chunk.data.map((byte, index) => (index === at ? ~byte : byte)) };
      } else if (fault !== "gap") yield chunk;
    }
  }

  #carry(sender: Endpoint, receiver: Endpoint, envelope: Envelope): void {
    const { messagesPerEcho, messagesPerLoss } = this.#conditions;
    const link = this.#parts.network.link(sender.host, receiver.host);
    if (link.drops || this.#isOneIn(messagesPerLoss)) return;
    const arrive = () => {
      this.#parts.space.arrived(sender.store.id, envelope);
      receiver.store.receive(envelope);
    };
    this.#later(receiver, link.delayMs, arrive);
    if (this.#isOneIn(messagesPerEcho)) this.#later(receiver, link.delayMs, arrive);
  }

  /**
   * The stream breaks, with or without an error for the sender, or the receiver crashes mid-apply.
   */
  #abort(sender: Endpoint, receiver: Endpoint, envelope: Envelope): void {
    const { random } = this.#env;
    this.#parts.faults.add("snapshot-abort");
    const way = random.int(3);
    if (way === 0) this.#refuse(sender, envelope);
    if (way !== 1) return;
    this.#carry(sender, receiver, envelope);
    this.#crashSoon(receiver);
  }

  #crashSoon(endpoint: Endpoint): void {
    this.#later(endpoint, this.#env.random.fraction() * ingestMsMax, () => {
      if (this.#conditions !== calm) endpoint.crash();
    });
  }

  #refuse(sender: Endpoint, envelope: Envelope): void {
    this.#later(sender, 0, () => sender.store.lost(envelope));
  }

  /** Runs `happen` after the network delay plus `moreMs`, unless the process has ended by then. */
  #later(endpoint: Endpoint, moreMs: number, happen: () => void): void {
    endpoint.clock.timer(moreMs + this.#env.random.fraction() * this.#conditions.delayMsMax, () => {
      if (this.#endpoints.get(endpoint.store.id) === endpoint) happen();
    });
  }

  #isOneIn(count: number): boolean {
    return count > 0 && this.#env.random.int(count) === 0;
  }
}
