// Fetches the lists of blocked images from the supernodes, and confirms those that are on this node's disk.

import type { Env } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { type BlockEntry, blockEntryKey, blockListLimits } from "@sampan/oci/model";
import { BlockLists, type BlockListsDeps } from "../../blocks/block-lists.ts";
import type { AnnouncedList } from "../../wire/block-messages.ts";
import type { Link } from "../../wire/link.ts";
import type { Message } from "../../wire/messages.ts";
import type { Manifests } from "../mirror/manifests.ts";

export interface BlockFollowerDeps extends Omit<BlockListsDeps, "onStored"> {
  readonly links: () => readonly Link[];
}

/** The fetch of one supernode's lists. */
interface Fetch {
  lists: readonly AnnouncedList[];
  readonly entries: Map<string, BlockEntry>;
  readonly end: () => void;
  /** Resolves when the fetch has ended, or has taken too long for clients to wait. */
  readonly ended: Promise<unknown>;
}

const fetchWaitMs = 10_000;

export class BlockFollower {
  readonly lists: BlockLists;
  readonly #env: Env;
  readonly #links: BlockFollowerDeps["links"];
  readonly #fetches = new Map<Link, Fetch>();

  constructor(env: Env, deps: BlockFollowerDeps) {
    this.#env = env;
    this.#links = deps.links;
    this.lists = new BlockLists(env, { ...deps, onStored: () => this.#confirm(this.#links()) });
  }

  /**
   * Returns manifests that refuse blocked images. A supernode announces its lists before any response, and
   * a result waits for their entries, so a node that was offline serves nothing that was blocked meanwhile.
   */
  guarding(manifests: Manifests): Manifests {
    const caughtUp = () => Promise.all([...this.#fetches.values()].map(({ ended }) => ended));
    return {
      find: (wanted, signal) =>
        this.lists.guard(wanted, async () => {
          const found = await manifests.find(wanted, signal);
          if (this.#fetches.size > 0) await caughtUp();
          return found;
        }),
    };
  }

  /** Handles a message. Returns false if it is not a supernode's message about blocks. */
  take(link: Link, message: Message): boolean {
    if (link.role !== "supernode") return false;
    const fetch = this.#fetches.get(link);
    if (message.type === "block-lists") {
      // A running fetch has a request in flight, and goes on with the new lists after the response.
      if (fetch === undefined) this.#advance(link, this.#begin(link, message.lists));
      else fetch.lists = message.lists;
    } else if (message.type === "blocks") {
      if (fetch === undefined) return true;
      for (const entry of message.entries) fetch.entries.set(blockEntryKey(entry), entry);
      this.#advance(link, fetch);
    } else return false;
    return true;
  }

  #begin(link: Link, lists: readonly AnnouncedList[]): Fetch {
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      this.#fetches.delete(link);
      resolve();
    };
    const ended = waitAtMost(this.#env, fetchWaitMs, promise);
    const fetch = { lists, entries: new Map(), end, ended };
    this.#fetches.set(link, fetch);
    return fetch;
  }

  /** Applies the lists that are complete, and asks for what the others lack. */
  #advance(link: Link, fetch: Fetch): void {
    const find = (key: string) => fetch.entries.get(key) ?? this.lists.findEntry(key);
    const missing: string[] = [];
    for (const { keys, ...list } of fetch.lists) {
      if (!this.lists.isNewer(list)) continue;
      const entries = keys.flatMap((key) => find(key) ?? []);
      if (entries.length < keys.length) missing.push(...keys.filter((key) => !find(key)));
      else if (!this.lists.replace({ ...list, entries }))
        this.#env.log.warn("cannot keep another list of blocks", { registry: list.registry });
    }
    if (missing.length > 0) {
      link.send({ type: "ask-blocks", keys: missing.slice(0, blockListLimits.entriesMax) });
      return;
    }
    fetch.end();
    this.#confirm([link]);
  }

  /** Ends the fetches of closed links. Call it when the links have changed. */
  announce(): void {
    const open = this.#links();
    for (const [link, fetch] of this.#fetches) if (!open.includes(link)) fetch.end();
  }

  #confirm(links: readonly Link[]): void {
    for (const link of links)
      if (link.supports("blocks")) link.send({ type: "blocks-stored", lists: this.lists.stored });
  }
}
