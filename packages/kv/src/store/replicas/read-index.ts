// ReadIndex between stores: a follower asks the leader which log index it must apply before it
// serves a read. Raft's own exchange is not enough, because the leader must treat the read like a
// local one. It raises max_ts and waits for the in-flight async and one-phase commits that the read
// must see (transactional/read-times.ts).

import { type Env, IoError } from "@sampan/env";
import { type Index, type Message, newMessage } from "@sampan/raft";
import { checkKey, encodeRegionKey, type Key, type Region } from "../../core/index.ts";
import type { Group } from "../../multiraft/group.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import type { ReadScope } from "../../proto/replicationpb.ts";
import type { ReadTimes } from "../transactional/read-times.ts";
import type { Leadership } from "./leadership.ts";
import type { Replicas, ReplicasDeps } from "./replicas.ts";

/** The transaction state that a leader needs to grant a read index. */
export interface LeaderTimes {
  /**
   * Called once per term, so that no computed commit timestamp precedes an earlier leader's reads.
   */
  readonly syncMaxTs: () => Promise<void>;
  readonly times: ReadTimes;
}

export interface ReadIndexDeps extends LeaderTimes, Pick<ReplicasDeps, "send"> {
  readonly replicas: Replicas;
  readonly leadership: Leadership;
}

const nothing = Buffer.alloc(0);
/** The scope of a non-transactional read. */
export const noScope: ReadScope = { readTs: 0n, firstKey: nothing, lastKey: nothing };

/**
 * Requests are not retried. After this timeout the client is better off reading from the leader.
 */
const responseMsMax = 500;
/**
 * Limit on the requests sent, and on those being served; further ones are rejected. They share the
 * link's queue with Raft messages.
 */
const requestsMax = 2_048;

export class ReadIndex {
  readonly #env: Env;
  readonly #deps: ReadIndexDeps;
  readonly #pending = new Map<number, (index: Index | null) => void>();
  #lastId: number | null = null;
  #answering = 0;

  constructor(env: Env, deps: ReadIndexDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  /**
   * Returns an index, at least `indexMin`, that the leader has applied and that covers every write
   * acknowledged before this call. Returns null if no leader grants one.
   */
  async request(group: Group, scope: ReadScope, indexMin: Index = 0): Promise<Index | null> {
    const { id: from, leader } = group.node.status;
    if (this.#pending.size >= requestsMax || leader === from) return null;
    // IDs start at a random value, so that a late response from before a restart matches no
    // request.
    this.#lastId = (this.#lastId ?? this.#env.random.int(2 ** 32) * 2 ** 20) + 1;
    const context = this.#lastId;
    const response = new Promise<Index | null>((resolve) => this.#pending.set(context, resolve));
    const giveUp = () => this.#pending.get(context)?.(null);
    const timer = this.#env.clock.timer(responseMsMax, giveUp);
    const message = newMessage("read-index", leader ?? 0, { from, context, index: indexMin });
    if (!this.#send(group, message, scope)) giveUp();
    const index = await response;
    timer.cancel();
    this.#pending.delete(context);
    return index;
  }

  receive({ group: id, message }: Envelope, scope: ReadScope): void {
    const group = this.#deps.replicas.group(id);
    if (group?.node.status.id !== message.to) return;
    if (message.type === "read-index") {
      void this.#answer(group, message, scope);
      return;
    }
    if (!message.reject) this.#learnCommit(group, message);
    this.#pending.get(message.context)?.(message.reject ? null : message.index);
  }

  /**
   * Advances the commit index without waiting for the next heartbeat. The response is passed to
   * Raft as an empty append, so Raft commits only if the logs match at that index.
   */
  #learnCommit(group: Group, { from, index, term, to }: Message): void {
    const { commit, lastIndex } = group.node.status;
    if (index <= commit || index > lastIndex) return;
    const message = newMessage("append", to, { from, term, index, logTerm: term, commit: index });
    this.#deps.replicas.receive({ group: group.id, message, about: nothing });
  }

  async #answer(group: Group, request: Message, scope: ReadScope): Promise<void> {
    let granted: Pick<Message, "index" | "term"> | null = null;
    this.#answering += 1;
    try {
      if (this.#answering <= requestsMax) granted = await this.#grant(group, scope, request.index);
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
    } finally {
      this.#answering -= 1;
    }
    const { context, from: to, to: from } = request;
    const fields = { ...granted, from, context, reject: granted === null };
    this.#send(group, newMessage("read-index-response", to, fields), noScope);
  }

  async #grant(group: Group, scope: ReadScope, indexMin: Index) {
    const { leadership, syncMaxTs, replicas, times } = this.#deps;
    const region = replicas.held.byId(group.id);
    if (region === null || (await leadership.confirm(region, syncMaxTs)) !== null) return null;
    const othersLead = leadership.watch(group.id);
    if (scope.readTs !== 0n) await times.begin(scope.readTs, (key) => covers(region, scope, key));
    const { commit: index, term } = group.node.status;
    if (index < indexMin) return null;
    await replicas.untilApplied(group, index);
    return replicas.group(group.id) === group && othersLead() === null ? { index, term } : null;
  }

  /** Returns false if the region has no such peer. */
  #send({ id }: Group, message: Message, read: ReadScope): boolean {
    const { replicas, send } = this.#deps;
    const peer = replicas.held.byId(id)?.peers.find((each) => each.id === message.to);
    if (peer !== undefined) send(peer.storeId, { group: id, message, about: nothing, read });
    return peer !== undefined;
  }
}

function covers(region: Region, { firstKey, lastKey }: ReadScope, key: Key): boolean {
  if (Buffer.compare(key, firstKey) < 0) return false;
  if (lastKey.length > 0 && Buffer.compare(key, lastKey) > 0) return false;
  return checkKey(region, encodeRegionKey("memcomparable", key)) === null;
}
