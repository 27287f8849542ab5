// Sends a lagging peer the log entries that are only on disk. It gets one page at a time, and the pages of
// all groups share a budget until they are acknowledged, because a store that comes back lags in all of them.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import type { Index, PeerId } from "@sampan/raft";
import type { Group } from "./group.ts";

const pageBytes = 2 * 1024 * 1024;
const pagesMax = 8;
/** Small pages count as this much, which limits the number of reads. */
const weightMin = 64 * 1024;
/** After about five seconds, a page is probably lost and no longer counts. */
const pollsMax = 100;
const pollPolicy = { firstMs: 2, maxMs: 50 };

export interface LogReaderDeps {
  readonly isOpen: (group: Group) => boolean;
  readonly schedule: (group: Group) => void;
}

export class LogReader {
  readonly #env: Env;
  readonly #deps: LogReaderDeps;
  readonly #budget = new Semaphore(pagesMax * pageBytes);
  /** The peers, as `group/peer`, whose next page is being read. */
  readonly #reading = new Set<string>();

  constructor(env: Env, deps: LogReaderDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  /** Call this when Raft has asked for an entry that is not in memory. */
  serve(group: Group): void {
    for (const peer of group.node.status.progress.keys()) {
      const name = `${group.id}/${peer}`;
      if (this.#reading.has(name) || this.#wanted(group, peer) === null) continue;
      this.#reading.add(name);
      const weight = Math.min(Math.max(group.storage.bytes, weightMin), pageBytes);
      void this.#budget.run(weight, async () => {
        const last = await this.#sendPage(group, peer).finally(() => this.#reading.delete(name));
        await this.#untilAcknowledged(group, peer, last);
      });
    }
  }

  /** Returns the evicted entry that the peer needs next, if it has acknowledged all before it. */
  #wanted(group: Group, peer: PeerId): Index | null {
    const progress = group.node.status.progress.get(peer);
    if (progress?.state !== "replicate" || progress.next !== progress.match + 1) return null;
    return this.#deps.isOpen(group) && group.storage.isEvicted(progress.next)
      ? progress.next
      : null;
  }

  /** Returns the index of the page's last entry, or 0 if nothing was read. */
  async #sendPage(group: Group, peer: PeerId): Promise<Index> {
    const from = this.#wanted(group, peer);
    if (from === null) return 0;
    try {
      return await group.storage.withPage(from, pageBytes, () => {
        group.node.sendEntries(peer);
        this.#deps.schedule(group);
      });
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      const fields = { group: group.id, error: errorMessage(error) };
      this.#env.log.warn("cannot read a Raft log; sending a snapshot instead", fields);
      return 0;
    }
  }

  async #untilAcknowledged(group: Group, peer: PeerId, last: Index): Promise<void> {
    for (let polls = 0; polls < pollsMax && this.#deps.isOpen(group); polls++) {
      const progress = group.node.status.progress.get(peer);
      if (progress?.state !== "replicate" || progress.match >= last) return;
      await this.#env.clock.sleep(backoffMs(pollPolicy, polls));
    }
  }
}
