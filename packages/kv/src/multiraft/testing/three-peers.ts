// One Raft group on three simulated nodes, with partitions, crashes and slow snapshots.

import assert from "node:assert/strict";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { Message } from "@sampan/raft";
import { withWrites } from "../../engine/with-writes.ts";
import { createWriteBatch, decodeWriteBatch } from "../../engine/write-batch.ts";
import type { Group } from "../group.ts";
import { startKey } from "../group-records.ts";
import { Groups, type ReplicationOptions } from "../groups.ts";
import { createPlainStateMachine } from "../state-machine.ts";
import { FailingNode } from "./failing-node.ts";

const id = 7;
const peers = [1, 2, 3];
const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };

export interface Peer {
  readonly peer: number;
  readonly groups: Groups;
  readonly group: Group;
}

export class ThreePeers {
  readonly #world: SimulatedWorld;
  readonly #options: ReplicationOptions;
  readonly #nodes: ReadonlyMap<number, FailingNode>;
  readonly #running = new Map<number, Peer>();
  /** The peer whose outgoing (`mute`) or incoming (`deaf`) messages are dropped; 0 for none. */
  mute = 0;
  deaf = 0;
  /** The peer that gets heartbeats but no entries; 0 for none. */
  lagging = 0;
  /** How long a snapshot takes to arrive. */
  snapshotMs = 1;
  messageMs = 1;
  sharesHealth = false;
  expectsPauses = false;
  /** The number of snapshots sent. */
  snapshots = 0;
  /** The number of other messages sent. Tests may reset it. */
  messages = 0;
  /** The peer that crashes after writing a snapshot's data and before resetting its log. */
  diesBetween = 0;

  constructor(world: SimulatedWorld, options: ReplicationOptions) {
    this.#world = world;
    this.#options = options;
    this.#nodes = new Map(peers.map((peer) => [peer, new FailingNode(world, `node-${peer}`)]));
  }

  async start(): Promise<void> {
    for (const peer of peers) await this.#open(peer, true);
    while (this.leader(0) === null) await this.#world.env.clock.sleep(100);
  }

  at(peer: number): Peer {
    return this.#running.get(peer) ?? assert.fail(`node ${peer} is down`);
  }

  /** Returns a leader other than the peer `not`. */
  leader(not: number): Peer | null {
    const others = [...this.#running.values()].filter(({ peer }) => peer !== not);
    return others.find(({ group }) => group.node.status.role === "leader") ?? null;
  }

  /** Stops the peer's ticks and disk. */
  pause(peer: number, forMs: number): void {
    this.#nodes.get(peer)?.life.pause(forMs);
  }

  async losePower(peer: number, awayMs: number): Promise<void> {
    this.#running.delete(peer);
    await this.#nodes.get(peer)?.losePower(awayMs);
    await this.#open(peer, false);
  }

  async read(peer: number, key: string): Promise<string | null> {
    const found = await this.#nodes.get(peer)?.data.get("default", Buffer.from(`z${key}`), null);
    return found == null ? null : String(found);
  }

  end(): void {
    for (const { life } of this.#nodes.values()) life.kill();
  }

  async #open(peer: number, isNew: boolean): Promise<void> {
    const { data, life, logs } = this.#nodes.get(peer) ?? assert.fail();
    const dying = withWrites(logs, (batch, how) => {
      const changes = [...decodeWriteBatch(batch.encoded())];
      const begins = changes.some((each) => each.type === "put" && startKey(id).equals(each.key));
      if (!begins || this.diesBetween !== peer) return logs.write(batch, how);
      this.#running.delete(peer);
      return new Promise(() => undefined);
    });
    const send = (_: number, message: Message) => {
      if (this.mute === peer || this.deaf === message.to) return;
      if (this.lagging === message.to && message.entries.length > 0) return;
      if (message.snapshot === null) this.messages += 1;
      else this.snapshots += 1;
      const ms = message.snapshot === null ? this.messageMs : this.snapshotMs;
      this.#world.env.clock.timer(ms, () => {
        this.#running.get(message.to)?.groups.receive(id, message);
      });
    };
    const healthOf = (_: number, other: number) =>
      this.sharesHealth && this.mute !== other
        ? (this.#running.get(other)?.groups.health ?? null)
        : null;
    const deps = { logs: dying, data, send, healthOf, expectsPauses: () => this.expectsPauses };
    const groups = new Groups(life.env, deps, this.#options);
    if (isNew) await groups.create(id, peers);
    const group = await groups.open({ id, peer, machine: createPlainStateMachine(range) });
    this.#running.set(peer, { peer, groups, group });
    void groups.run(new AbortController().signal);
  }
}

export function put({ group, groups }: Peer, key: string, value: string): Promise<void> {
  const batch = createWriteBatch();
  batch.put("default", Buffer.from(`z${key}`), Buffer.from(value));
  return groups.propose(group, Buffer.from(batch.encoded()));
}
