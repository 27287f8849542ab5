// Group commit for writes that contend for one key, such as a project's quota (ADR 0009). The writes that
// wait in this process run one after another in one transaction, so each sees the result of the one before.
// A write never waits for company: a group is whatever arrived while the previous one was running.
//
// A write that is not known to need the key first tries alone, and joins the queue only after a conflict.

import type { Result } from "@sampan/env";
import { err } from "@sampan/env";
import {
  attemptsMax,
  type Key,
  type Outcome,
  type Store,
  StoreError,
  type Transaction,
} from "@sampan/kv/txn";
import { Drafts } from "@sampan/kv/txn/drafts";
import {
  type Attempt,
  type CommitFailure,
  transactInTime,
  undeterminedRunsMax,
} from "./outcome.ts";

export interface GroupedWrite<Value, Failure> {
  /** Writes with the same key share a queue. */
  readonly key: Key;
  /** Returns whether the last run of `body` found that such writes have to write or lock `key`. */
  needsKey(): boolean;
  /** Returns the other keys to lock pessimistically after a conflict. */
  contested(): readonly Key[];
  /**
   * Two writes that have one of these keys in common never share a transaction. The members of a group have
   * the same `startTs`, so a body must name here whatever else identifies a row that it keys by `startTs`.
   */
  readonly exclusive?: readonly Key[];
  /** An estimate of the number of keys that it writes. */
  readonly weight: number;
  /**
   * As for `runTransaction`, but it also runs in rehearsals, and takes no pessimistic locks. It must wait for
   * nothing but the transaction's reads, because the whole group waits for it.
   */
  body(
    transaction: Transaction,
    attempt: Pick<Attempt, "mayBeDone">,
  ): Promise<Result<Value, Failure>>;
}

/** Writes that wait for one key. More fail as `contended`. */
export const waitingMax = 1_024;
/** The total weight of a group: half of the keys of a transaction. A heavier write runs alone. */
const groupWeightMax = 2_500;
/** Pessimistic locks of a group besides its key. They only prevent conflicts, so more are left out. */
const contestedMax = 128;
/** A waiting write fails as `contended` when the store has failed this many groups ahead of it. */
const stallsMax = 2;
/** The keys that are remembered as needed. The oldest is forgotten, which costs at most a conflict. */
const neededKeysMax = 4_096;

type Ending = { readonly result: Result<unknown, unknown> } | { readonly error: unknown };

interface Member {
  readonly write: GroupedWrite<unknown, unknown>;
  readonly exclusive: readonly string[];
  readonly settle: (ending: Ending) => void;
  mayBeDone: boolean;
  /** An attempt has failed, so the next one locks its contested keys. */
  isRetry: boolean;
  /** It threw after the other members of a group, for example because it did not fit. */
  isAlone: boolean;
  undeterminedRuns: number;
  stalls: number;
}

interface Queue {
  readonly key: Key;
  readonly name: string;
  /** In the order of arrival. A member stays here while its group runs. */
  readonly members: Set<Member>;
  /** Others write the key too, so each group takes its pessimistic lock. */
  isContended: boolean;
}

/** The queues belong to the store, as they must be the same for all its callers. */
const groupsByStore = new WeakMap<Store, Groups>();

/** Like `runTransaction`, but the write may share its transaction with others that have the same key. */
export function runGrouped<Value, Failure>(
  store: Store,
  write: GroupedWrite<Value, Failure>,
): Promise<Result<Value, Failure | CommitFailure>> {
  const groups = groupsByStore.getOrInsertComputed(store, () => new Groups(store));
  return new Promise((resolve, reject) => {
    void groups.add({
      write,
      exclusive: write.exclusive?.map(nameOf) ?? [],
      settle(ending) {
        if ("error" in ending) reject(ending.error);
        else resolve(ending.result as Result<Value, Failure | CommitFailure>);
      },
      mayBeDone: false,
      isRetry: false,
      isAlone: false,
      undeterminedRuns: 0,
      stalls: 0,
    });
  });
}

class Groups {
  readonly #store: Store;
  /** Only those with members. */
  readonly #queues = new Map<string, Queue>();
  readonly #neededKeys = new Set<string>();

  constructor(store: Store) {
    this.#store = store;
  }

  async add(member: Member): Promise<void> {
    const { key } = member.write;
    const own: Queue = { key, name: nameOf(key), members: new Set([member]), isContended: false };
    if (!this.#neededKeys.has(own.name)) {
      await this.#runGroup(own, { isTrial: true });
      if (own.members.size === 0) return;
    }
    const queue = this.#queues.get(own.name);
    if (queue === undefined) {
      this.#queues.set(own.name, own);
      while (own.members.size > 0) await this.#runGroup(own, { isTrial: false });
      this.#queues.delete(own.name);
    } else if (queue.members.size < waitingMax) {
      queue.members.add(member);
    } else {
      member.settle(gaveUp(member));
    }
  }

  /** Runs one transaction, and removes the members that it settles. A trial ends at its first conflict. */
  async #runGroup(queue: Queue, { isTrial }: { readonly isTrial: boolean }): Promise<void> {
    let group = pickGroup(queue, groupWeightMax);
    let endings = new Map<Member, Ending>();
    let runs = 0;
    const run = async (transaction: Transaction): Promise<void> => {
      runs += 1;
      endings = new Map();
      if (runs > 1) {
        queue.isContended = true;
        for (const member of group) member.isRetry = true;
        if (isTrial) return;
      }
      // A group that keeps losing shrinks, so that a member that causes the conflicts fails alone.
      const weightMax = groupWeightMax / 4 ** Math.max(0, runs - 2);
      group = pickGroup(queue, weightMax);
      const locked = this.#keysToLock(queue, group);
      if (locked.length > 0) {
        await transaction.lock(locked, { hot: true });
        group = pickGroup(queue, weightMax);
      }
      endings = await runMembers(transaction, group, locked);
      group = [...endings.keys()];
      const last = group.findLast((member) => "result" in (endings.get(member) as Ending));
      if (last !== undefined) this.#noteNeed(queue.name, last.write.needsKey());
    };
    let outcome: Outcome<void>;
    try {
      outcome = await transactInTime(this.#store, run);
    } catch (error) {
      for (const member of group) leave(queue, member, { error });
      return noteStall(queue);
    }
    if (outcome.type === "committed") {
      for (const [member, ending] of endings) leave(queue, member, ending);
    } else if (outcome.type === "contended") {
      for (const member of group) leave(queue, member, gaveUp(member));
      if (runs < attemptsMax) noteStall(queue);
    } else {
      // Refused members run again too, because their refusal may rest on the writes of the others.
      for (const member of group) {
        member.mayBeDone ||= !isRefusal(endings.get(member));
        member.isRetry = true;
        member.undeterminedRuns += 1;
        if (member.undeterminedRuns === undeterminedRunsMax) leave(queue, member, gaveUp(member));
      }
    }
  }

  /** The queue's key comes first, as in every transaction that locks it. */
  #keysToLock(queue: Queue, group: readonly Member[]): Key[] {
    const retries = group.filter(({ isRetry }) => isRetry);
    if (!queue.isContended && retries.length === 0) return [];
    const contested = new Map(
      retries.flatMap(({ write }) => write.contested()).map((key) => [nameOf(key), key]),
    );
    const others = [...contested.values()].slice(0, contestedMax).sort(Buffer.compare);
    return this.#neededKeys.has(queue.name) ? [queue.key, ...others] : others;
  }

  #noteNeed(name: string, isNeeded: boolean): void {
    this.#neededKeys.delete(name);
    if (isNeeded) this.#neededKeys.add(name);
    const [oldest = ""] = this.#neededKeys;
    if (this.#neededKeys.size > neededKeysMax) this.#neededKeys.delete(oldest);
  }
}

/** Returns the first member, and those after it that may share its transaction. */
function pickGroup({ members }: Queue, weightMax: number): Member[] {
  const group: Member[] = [];
  const taken = new Set<string>();
  let weight = 0;
  for (const member of members) {
    const isFirst = group.length === 0;
    if (isFirst && member.isAlone) return [member];
    const fits = !member.isAlone && weight + member.write.weight <= weightMax;
    if (isFirst || (fits && !member.exclusive.some((name) => taken.has(name)))) {
      group.push(member);
      weight += member.write.weight;
    }
    // Also those of a member that is passed over, so that writes of one key keep their order.
    for (const name of member.exclusive) taken.add(name);
  }
  return group;
}

/** Writes the changes of the members. One that has no ending afterwards is left for a later group. */
async function runMembers(
  transaction: Transaction,
  group: readonly Member[],
  locked: readonly Key[],
): Promise<Map<Member, Ending>> {
  const drafts = new Drafts(transaction);
  const endings = new Map<Member, Ending>();
  const runBody = (draft: Transaction, { write, mayBeDone }: Member) =>
    write.body(draft, { mayBeDone });
  if (group.length > 1) {
    // The rehearsal fills the cache with concurrent reads, so the run in order needs no round trips.
    const rehearse = (member: Member) =>
      drafts
        .run((draft) => runBody(draft, member))
        .catch((error: unknown) => endings.set(member, { error }));
    await Promise.all(group.map(rehearse));
    for (const ending of endings.values()) if ("error" in ending) throwIfExpired(ending.error);
  }
  let members = group.filter((member) => !endings.has(member));
  while (members.length > 0) {
    const results = new Map<Member, Ending>();
    let done: { apply(): Promise<void> };
    try {
      done = await drafts.run(async (draft) => {
        // They count against the size of the transaction.
        await draft.lock(locked);
        for (const member of members) results.set(member, { result: await runBody(draft, member) });
      });
    } catch (error) {
      throwIfExpired(error);
      // The draft holds a part of this member's writes, so those before it run again on a new one.
      const failed = members[results.size] as Member;
      if (group.length === 1) endings.set(failed, { error });
      failed.isAlone = true;
      members = members.slice(0, results.size);
      continue;
    }
    await done.apply();
    return new Map([...endings, ...results]);
  }
  return endings;
}

/** The expiry of the transaction is no fault of the member that met it. */
function throwIfExpired(error: unknown): void {
  if (error instanceof StoreError && error.code === "too-old") throw error;
}

function isRefusal(ending: Ending | undefined): boolean {
  return ending !== undefined && ("error" in ending || !ending.result.ok);
}

function gaveUp({ mayBeDone }: Member): Ending {
  return { result: err<CommitFailure>({ code: mayBeDone ? "undetermined" : "contended" }) };
}

function leave(queue: Queue, member: Member, ending: Ending): void {
  queue.members.delete(member);
  member.settle(ending);
}

/** Without this, a write would wait out one timeout of a hung store for each group ahead of it. */
function noteStall(queue: Queue): void {
  for (const member of queue.members) {
    member.stalls += 1;
    if (member.stalls === stallsMax) leave(queue, member, gaveUp(member));
  }
}

function nameOf(key: Key): string {
  return Buffer.from(key).toString("latin1");
}
