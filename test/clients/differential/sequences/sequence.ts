// What every kind of sequence is generated with. A generator reacts to TiKV's responses as a client would,
// and keeps to the protocol, because TiKV panics on some requests that break it.

import { composeTimestamp, type Timestamp, timestampMax } from "@sampan/kv/core";
import type { kvrpcpb } from "@sampan/kv/proto";
import { outcomeOf } from "../essentials.ts";
import { epoch, span } from "../script.ts";
import type { Session } from "../session.ts";
import type { KeySpace } from "../store.ts";
import type { Choices } from "./choices.ts";

export const noBytes: Buffer = Buffer.alloc(0);

export function sorted(keys: readonly Buffer[]): Buffer[] {
  return keys.toSorted(Buffer.compare);
}

export class Sequence {
  readonly session: Session;
  readonly choices: Choices;
  readonly space: KeySpace;
  /** All timestamps so far. */
  readonly timestamps: Timestamp[] = [];
  #ms = 0;
  #msMax = span.ms / 2 - 1;

  constructor(session: Session, choices: Choices, space: KeySpace) {
    this.session = session;
    this.choices = choices;
    this.space = space;
  }

  get now(): Timestamp {
    return this.timestamps.at(-1) ?? epoch;
  }

  /** True if the last step had no error. */
  get isOk(): boolean {
    return outcomeOf(this.session.steps.at(-1)?.response ?? {}) === "ok";
  }

  key(name: string): Buffer {
    return Buffer.concat([this.session.prefix, Buffer.from(name, "latin1")]);
  }

  /** Consecutive timestamps let a computed commit timestamp equal another transaction's start. */
  tick(): Timestamp {
    if (this.choices.chance(0.3) && this.#ms < this.#msMax) this.#ms += 1;
    this.timestamps.push(epoch + composeTimestamp(this.#ms, this.timestamps.length + 1));
    return this.now;
  }

  /** Until this is called, all timestamps are below the safe point. */
  passSafePoint(): void {
    this.#ms = span.ms / 2;
    this.#msMax = span.ms - 1;
  }

  /** Returns a value that may be empty, or too long to be stored in a write record. */
  value(): Buffer {
    const text = `v${this.timestamps.length}`;
    return Buffer.from(this.choices.pick([text, text, "", text.slice(-1).repeat(300)]));
  }

  /** Commits the mutations, whose keys must be free and in one region. */
  async commit(
    mutations: readonly Pick<kvrpcpb.Mutation, "key" | "op" | "value">[],
  ): Promise<void> {
    const keys = mutations.map(({ key }) => key);
    const txn = { startVersion: this.tick() };
    await this.session.send("KvPrewrite", { ...txn, mutations, primaryLock: keys[0] });
    if (this.isOk)
      await this.session.send("KvCommit", { ...txn, keys, commitVersion: this.tick() });
  }

  /** Compares all that the store has for the keys. */
  async audit(keys: readonly Buffer[]): Promise<void> {
    for (const key of keys) await this.session.send("MvccGetByKey", { key });
    await this.scanLocks();
  }

  /** The largest timestamp finds all locks, and does not raise max_ts. */
  async scanLocks(): Promise<void> {
    const range = { startKey: this.key(""), endKey: this.key("z") };
    await this.session.send("KvScanLock", { ...range, maxVersion: timestampMax });
  }
}
