// Asks the other replicas when a write that bypassed transactions was over (feed/bypasses.ts).
//
//   store ── mark question: regions and its applied indexes ──► other replicas
//         ◄─ mark answer: the regions applied that far, and the time of the latest mark ──
//
// A replica that has applied the write has its mark, so its latest mark is from after the write.
// Releases before 0.7.0 ignore the question.

import type { Clock } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import {
  type DataRange,
  earliest,
  latest,
  type RegionId,
  type StoreId,
  type Timestamp,
} from "../../core/index.ts";
import { type SafeTsMessage, SafeTsMessageType } from "../../proto/replicationpb.ts";
import type { RegionBackend } from "../regions/region-backend.ts";
import { safeTsMessage } from "./safe-ts-peers.ts";

interface MarkDatesDeps {
  readonly storeId: StoreId;
  readonly backend: Pick<RegionBackend, "held" | "safeTsPeers">;
  /** Returns the timestamp of this store's latest mark, or `timestampMax` if it has no date. */
  readonly latestMark: () => Promise<Timestamp>;
}

interface Question {
  readonly index: number;
  readonly awaited: Set<StoreId>;
  /** The earliest answer. */
  timestamp: Timestamp;
}

const resendMs = 200;
/** After this many attempts, an earlier date for each region is enough. */
const attemptsForAll = 3;
const attemptsMax = 25;

export class MarkDates {
  readonly #clock: Clock;
  readonly #deps: MarkDatesDeps;
  #open: { readonly now: Timestamp; readonly questions: Map<RegionId, Question> } | null = null;

  constructor(clock: Clock, deps: MarkDatesDeps) {
    this.#clock = clock;
    this.#deps = deps;
  }

  /**
   * Returns a timestamp from after all the marked writes to the ranges that this store has applied. It is
   * `now`, which must be such a timestamp, unless other replicas have an earlier one. Calls must not overlap.
   */
  async ask(ranges: readonly DataRange[], now: Timestamp, signal: AbortSignal): Promise<Timestamp> {
    let questions = this.#questionsFor(ranges, now);
    // A store that catches up may also have applied a split, whose new replicas open a moment later.
    for (let attempt = 0; questions === null && attempt < attemptsMax; attempt += 1) {
      if (!(await sleepUnlessAborted(this.#clock, resendMs, signal))) break;
      questions = this.#questionsFor(ranges, now);
    }
    if (questions === null || questions.size === 0) return now;
    this.#open = { now, questions };
    const all = [...questions.values()];
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      const isOpen = ({ awaited, timestamp }: Question) =>
        awaited.size > 0 && (attempt < attemptsForAll || timestamp === now);
      if (!all.some(isOpen)) break;
      this.#send(questions, now);
      if (!(await sleepUnlessAborted(this.#clock, resendMs, signal))) break;
    }
    this.#open = null;
    return all.map(({ timestamp }) => timestamp).reduce((a, b) => latest(a, b));
  }

  /** Fails with an `IoError` if the engine does. */
  async receive(from: StoreId, message: SafeTsMessage): Promise<void> {
    if (message.type === SafeTsMessageType.markQuestion) return await this.#answer(from, message);
    const open = this.#open;
    if (message.type !== SafeTsMessageType.markAnswer || message.round !== open?.now) return;
    for (const [at, id] of message.regions.entries()) {
      const question = open.questions.get(Number(id));
      if (question === undefined || !question.awaited.delete(from)) continue;
      question.timestamp = earliest(question.timestamp, open.now - (message.lags[at] ?? 0n));
    }
  }

  /** Returns null if a replica is being created or replaced. */
  #questionsFor(ranges: readonly DataRange[], now: Timestamp): Map<RegionId, Question> | null {
    const { backend, storeId } = this.#deps;
    const questions = new Map<RegionId, Question>();
    for (const { lower, upper } of ranges) {
      // A region key is a data key without its first byte. The end of all keys has only that byte.
      const end = upper.length === 1 ? null : upper.subarray(1);
      for (const { id, peers } of backend.held.scan(lower.subarray(1), end)) {
        const index = backend.safeTsPeers.readable(id)?.applied?.index;
        if (index === undefined) return null;
        const awaited = new Set(peers.map((peer) => peer.storeId));
        awaited.delete(storeId);
        questions.set(id, { index, awaited, timestamp: now });
      }
    }
    return questions;
  }

  #send(questions: ReadonlyMap<RegionId, Question>, round: Timestamp): void {
    const byStore = new Map<StoreId, { regions: bigint[]; indexes: bigint[] }>();
    for (const [id, { awaited, index }] of questions) {
      for (const store of awaited) {
        const lists = byStore.getOrInsertComputed(store, () => ({ regions: [], indexes: [] }));
        lists.regions.push(BigInt(id));
        lists.indexes.push(BigInt(index));
      }
    }
    for (const [store, lists] of byStore) {
      const message = safeTsMessage({ type: SafeTsMessageType.markQuestion, round, ...lists });
      this.#deps.backend.safeTsPeers.send(store, message);
    }
  }

  async #answer(to: StoreId, { indexes, regions: asked, round }: SafeTsMessage): Promise<void> {
    const { safeTsPeers: peers } = this.#deps.backend;
    // This comes first, so that the marks that are read include those of the entries.
    const regions = asked.filter(
      (id, at) => (peers.readable(Number(id))?.visibleIndex ?? -1) >= Number(indexes[at]),
    );
    if (regions.length === 0) return;
    const lag = round - earliest(round, await this.#deps.latestMark());
    const lags = regions.map(() => lag);
    peers.send(to, safeTsMessage({ type: SafeTsMessageType.markAnswer, round, regions, lags }));
  }
}
