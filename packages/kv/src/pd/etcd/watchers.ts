// The watches of one stream. A watch is only a position in the state's history, so a slow client
// costs no buffer: it catches up later, or is cancelled once its position has been compacted.

import type { Draft } from "../../proto/codec.ts";
import {
  type Event,
  EventType,
  type WatchCreateRequest,
  type WatchResponse,
} from "../../proto/etcdserverpb.ts";
import { contains, type KeyRange, rangeOf } from "./key-range.ts";
import { type EtcdState, isDelete, sizeOf } from "./state.ts";

export type WatchReply = Draft<WatchResponse> & { readonly header: { readonly revision: bigint } };

interface Watcher {
  readonly range: KeyRange;
  readonly wantsPuts: boolean;
  readonly wantsDeletes: boolean;
  readonly wantsPrevious: boolean;
  readonly wantsProgress: boolean;
  /** The first revision that has not been sent. */
  next: bigint;
  /** True if no event was sent since the last progress notification. */
  isQuiet: boolean;
}

/** The ID in a reply that is about no watch, or about all of them. */
const noWatch = -1n;
/** A reply ends with the revision that reaches this size. A revision is never split. */
const replyBytesMax = 2 ** 20;
const boundBytesMax = 4_096;
const compactedIdsMax = 100;

export class Watchers {
  readonly #state: EtcdState;
  readonly #watchers = new Map<bigint, Watcher>();
  /** As in etcd, these stay taken until the client's cancel, which could otherwise hit a new watch. */
  #compactedIds: readonly bigint[] = [];
  #nextId = 0n;

  constructor(state: EtcdState) {
    this.#state = state;
  }

  get size(): number {
    return this.#watchers.size;
  }

  covers(name: string): boolean {
    return [...this.#watchers.values()].some(({ range }) => contains(range, name));
  }

  create(request: WatchCreateRequest): WatchReply {
    const { filters, key, rangeEnd, startRevision } = request;
    if (Math.max(key.length, rangeEnd.length) > boundBytesMax) {
      return this.refuse(`a watched key may have at most ${boundBytesMax} bytes`);
    }
    const range = rangeOf({ key: key.length === 0 ? Buffer.of(0) : key, rangeEnd });
    if (range.end !== null && range.end <= range.start) {
      return this.refuse("mvcc: watcher range is empty");
    }
    let { watchId } = request;
    if (watchId === 0n) {
      do watchId = this.#nextId++;
      while (this.#isTaken(watchId));
    } else if (this.#isTaken(watchId)) {
      return this.refuse("mvcc: duplicate watch ID provided on the WatchStream");
    }
    this.#watchers.set(watchId, {
      range,
      wantsPuts: !filters.includes(EventType.put),
      wantsDeletes: !filters.includes(EventType.delete),
      wantsPrevious: request.prevKv,
      wantsProgress: request.progressNotify,
      next: startRevision === 0n ? this.#state.revision + 1n : startRevision,
      isQuiet: true,
    });
    return this.#reply({ watchId, created: true });
  }

  /** Returns the reply to a watch that is not created. */
  refuse(cancelReason: string): WatchReply {
    return this.#reply({ watchId: noWatch, created: true, canceled: true, cancelReason });
  }

  /** Returns null if there is no such watch. */
  cancel(watchId: bigint): WatchReply | null {
    if (!this.#isTaken(watchId)) return null;
    this.#watchers.delete(watchId);
    this.#compactedIds = this.#compactedIds.filter((id) => id !== watchId);
    return this.#reply({ watchId, canceled: true });
  }

  /** The revision up to which every watch has been sent its events. */
  get sentRevision(): bigint {
    let { revision } = this.#state;
    for (const { next } of this.#watchers.values()) if (next <= revision) revision = next - 1n;
    return revision;
  }

  /** Yields the next events of each watch that has some. The state may change between replies. */
  *poll(): Generator<WatchReply> {
    for (const [watchId, watcher] of this.#watchers) {
      const { compacted, revision } = this.#state;
      if (watcher.next > revision) continue;
      if (watcher.next < compacted) {
        this.#watchers.delete(watchId);
        this.#compactedIds = [...this.#compactedIds, watchId].slice(-compactedIdsMax);
        yield this.#reply({ watchId, canceled: true, compactRevision: compacted });
        continue;
      }
      const events = this.#advance(watcher);
      if (events.length === 0) continue;
      watcher.isQuiet = false;
      yield { header: { revision: watcher.next - 1n }, watchId, events };
    }
  }

  progress(): WatchReply {
    return { header: { revision: this.sentRevision }, watchId: noWatch };
  }

  /** Returns the periodic notifications of the quiet watches that asked for them. */
  notifications(): readonly WatchReply[] {
    const replies: WatchReply[] = [];
    for (const [watchId, watcher] of this.#watchers) {
      const isDue = watcher.wantsProgress && watcher.isQuiet;
      if (isDue && watcher.next === this.#state.revision + 1n)
        replies.push(this.#reply({ watchId }));
      watcher.isQuiet = true;
    }
    return replies;
  }

  #isTaken(watchId: bigint): boolean {
    return this.#watchers.has(watchId) || this.#compactedIds.includes(watchId);
  }

  #advance(watcher: Watcher): readonly Event[] {
    const state = this.#state;
    const events: Event[] = [];
    let bytes = 0;
    let next = state.revision + 1n;
    for (const version of state.writesFrom(watcher.next)) {
      const { index, kv, name } = version;
      if (bytes >= replyBytesMax && index === 0) {
        next = kv.modRevision;
        break;
      }
      const isWanted = isDelete(version) ? watcher.wantsDeletes : watcher.wantsPuts;
      if (!isWanted || !contains(watcher.range, name)) continue;
      const isCreation = kv.createRevision === kv.modRevision;
      const hasPrevious = watcher.wantsPrevious && !isCreation && kv.modRevision > state.compacted;
      const prevKv = hasPrevious ? state.get(name, kv.modRevision - 1n) : null;
      events.push({ type: isDelete(version) ? EventType.delete : EventType.put, kv, prevKv });
      bytes += sizeOf(kv) + (prevKv === null ? 0 : sizeOf(prevKv));
    }
    watcher.next = next;
    return events;
  }

  #reply(fields: Draft<WatchResponse>): WatchReply {
    return { ...fields, header: { revision: this.#state.revision } };
  }
}
