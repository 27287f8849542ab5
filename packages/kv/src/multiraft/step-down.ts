// Moves leadership away from a node that is not fit to lead (fitness.ts).
//
// A leader transfer needs no write on the old leader. It sends the successor its entries from
// memory, and becomes a follower when the successor's vote request arrives. A vote needs the disk,
// so a node with a slow one starts a transfer only if the faster peers are a majority.

import type { Env } from "@sampan/env";
import { type Index, noPeer, type PeerId } from "@sampan/raft";
import { Sweep } from "../core/sweep.ts";
import {
  isBetterLeader,
  isFasterVoter,
  isFirstChoice,
  isFit,
  leavesForDisk,
  type NodeHealth,
  wantsToStepDown,
} from "./fitness.ts";
import type { Group } from "./group.ts";

export interface StepDownDeps {
  readonly groups: () => IterableIterator<Group>;
  readonly awake: ReadonlySet<Group>;
  /** Returns null if the peer's node has not reported recently. */
  readonly healthOf: (group: Group, peer: PeerId) => NodeHealth | null;
  readonly wake: (group: Group) => void;
  readonly electionTicks: number;
}

/** Limits the elections that start at once, which share the queues of the transport. */
const transfersPerTickMax = 256;
/** Hibernating groups take their turns only while fewer than this are awake. */
const awakeMax = 1_024;
/** A group accepts no writes during a transfer, so it gets a pause after one that has failed. */
const retryTimeouts = 2;
/** An unfit node campaigns after at least this many election timeouts, so that others come first. */
const reluctantTimeouts = 3;
/** A successor may lack what was committed this recently: its appends may be delayed, or on their way. */
const lagTicksMax = 2;

export class StepDown {
  readonly #env: Env;
  readonly #deps: StepDownDeps;
  readonly #sweep: Sweep<Group>;
  #ticks = 0;
  #wasReluctant = false;
  /** The tick of each group's last transfer. */
  readonly #begunAt = new WeakMap<Group, number>();
  /** The commit index that each group's successor must reach, and the tick at which it was read. */
  readonly #targets = new WeakMap<Group, { readonly index: Index; readonly tick: number }>();

  constructor(env: Env, deps: StepDownDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#sweep = new Sweep(deps.groups);
  }

  /** Call this before the groups are ticked. */
  tick(own: NodeHealth): void {
    this.#ticks += 1;
    this.#delayCampaigns(!isFit(own));
    if (wantsToStepDown(own)) this.transfer(own);
  }

  /** Starts to transfer the groups that this node leads and for which a better node is ready. */
  transfer(own: NodeHealth): void {
    const { awake, electionTicks, wake } = this.#deps;
    let left = transfersPerTickMax;
    const swept = awake.size < awakeMax ? this.#sweep.take(transfersPerTickMax) : [];
    for (const group of [...awake, ...swept]) {
      const { progress, transferee } = group.node.status;
      const sinceTicks = this.#ticks - (this.#begunAt.get(group) ?? Number.NEGATIVE_INFINITY);
      if (transferee !== noPeer || sinceTicks < retryTimeouts * electionTicks) continue;
      const ready = this.#successors(group, own).filter((peer) => {
        return (progress.get(peer)?.match ?? 0) >= this.#targetOf(group);
      });
      if (ready.length === 0) continue;
      group.handOver(ready[this.#env.random.int(ready.length)] ?? noPeer);
      wake(group);
      this.#begunAt.set(group, this.#ticks);
      left -= 1;
      if (left === 0) return;
    }
  }

  /** Returns true if every group that can have another leader has one. */
  isDone(own: NodeHealth): boolean {
    for (const group of this.#deps.groups()) {
      const isElecting = group.node.status.leader === noPeer && this.#begunAt.has(group);
      if (isElecting || this.#successors(group, own).length > 0) return false;
    }
    return true;
  }

  /** The target stays for a while: under load, a follower outside the quorum is always behind. */
  #targetOf(group: Group): Index {
    const target = this.#targets.get(group);
    if (target !== undefined && this.#ticks - target.tick <= lagTicksMax) return target.index;
    const { commit: index } = group.node.status;
    this.#targets.set(group, { index, tick: this.#ticks });
    return index;
  }

  /** Returns no peers unless this node leads the group. */
  #successors(group: Group, own: NodeHealth): readonly PeerId[] {
    const { configuration, id, progress, role } = group.node.status;
    if (role !== "leader") return [];
    const { incoming, outgoing } = configuration;
    const those = (peers: Iterable<PeerId>, rule: typeof isBetterLeader) =>
      [...peers].filter((peer) => {
        const health = peer === id ? null : this.#deps.healthOf(group, peer);
        return health !== null && rule(health, own);
      });
    const hasMajority = (voters: ReadonlySet<PeerId>) =>
      voters.size === 0 || 2 * those(voters, isFasterVoter).length > voters.size;
    if (leavesForDisk(own) && !(hasMajority(incoming) && hasMajority(outgoing))) return [];
    const able = those(incoming, isBetterLeader).filter(
      (peer) => progress.get(peer)?.state === "replicate",
    );
    const best = those(able, isFirstChoice);
    return best.length > 0 ? best : able;
  }

  /** The node still campaigns in the end, because it may be the only one that can win. */
  #delayCampaigns(isReluctant: boolean): void {
    if (!isReluctant && !this.#wasReluctant) return;
    this.#wasReluctant = isReluctant;
    const ticks = this.#deps.electionTicks * (isReluctant ? reluctantTimeouts : 1);
    for (const group of isReluctant ? this.#deps.awake : this.#deps.groups()) {
      group.node.electionTimeout = ticks + this.#env.random.int(ticks);
    }
  }
}
