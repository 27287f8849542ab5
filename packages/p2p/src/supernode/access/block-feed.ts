// Takes the lists of blocked images from registries, passes them on to the agents, and records which
// versions each agent has confirmed. The registries keep those records, so they outlast this process.

import { type Env, err, ok, type Result } from "@sampan/env";
import {
  type BlockEntry,
  blockEntryKey,
  blockListLimits,
  type ListVersion,
  type SwarmBlockList,
} from "@sampan/oci/model";
import { BlockLists, type BlockListsDeps } from "../../blocks/block-lists.ts";
import type { AnnouncedList } from "../../wire/block-messages.ts";
import type { Link } from "../../wire/link.ts";
import type { Message, NodeId } from "../../wire/messages.ts";

export interface AgentBlocks {
  readonly node: NodeId;
  readonly name: string;
  /** False for an agent of release 0.6.0. */
  readonly takesBlocks: boolean;
  /** Null while the agent is connected. */
  readonly goneForMs: number | null;
  readonly lists: readonly ListVersion[];
}

export interface AgentChanges {
  readonly cursor: string;
  readonly hasMore: boolean;
  readonly agents: readonly AgentBlocks[];
}

interface AgentRecord extends Omit<AgentBlocks, "goneForMs"> {
  /** The monotonic time at which the link closed. */
  readonly goneAt: number | null;
  readonly change: number;
}

/** The record that changed first is forgotten first. */
const agentsMax = 50_000;
const agentsPerPage = 1_000;
/** Counted as JSON. A response then fits in a frame. */
const responseBytesMax = 512 * 1024;

export class BlockFeed {
  readonly lists: BlockLists;
  readonly #env: Env;
  /** Tells the cursors of this process from those of an earlier one. */
  readonly #epoch: string;
  readonly #links = new Map<NodeId, Link>();
  /** In the order of their changes. */
  readonly #agents = new Map<NodeId, AgentRecord>();
  #changes = 0;
  #announced: readonly AnnouncedList[];

  constructor(env: Env, deps: BlockListsDeps & { readonly node: NodeId }) {
    this.#env = env;
    this.#epoch = `${deps.node}.${Math.floor(env.clock.now())}`;
    this.lists = new BlockLists(env, deps);
    this.#announced = this.lists.all.map(announcementOf);
  }

  /** An older or equal version changes nothing. The error is one line for the operator. */
  publish(list: SwarmBlockList): Result<null, string> {
    if (!this.lists.isNewer(list)) return ok(null);
    if (!this.lists.replace(list))
      return err(`it already keeps the blocks of ${blockListLimits.listsMax} other registries`);
    this.#announced = this.lists.all.map(announcementOf);
    for (const link of this.#links.values()) this.#announce(link);
    return ok(null);
  }

  /** Call it before anything else is sent on the link. */
  connected(link: Link): void {
    const { node } = link;
    this.#links.set(node, link);
    this.#note(link, { lists: [], goneAt: null });
    this.#announce(link);
    void link.closed.then(() => {
      if (this.#links.get(node) !== link) return;
      this.#links.delete(node);
      const lists = this.#agents.get(node)?.lists ?? [];
      this.#note(link, { lists, goneAt: this.#env.clock.monotonic() });
    });
  }

  /** Handles a message. Returns false if it is not an agent's message about blocks. */
  take(link: Link, message: Message): boolean {
    if (message.type === "ask-blocks") link.send({ type: "blocks", entries: this.#read(message) });
    else if (message.type !== "blocks-stored") return false;
    else if (this.#links.get(link.node) === link)
      this.#note(link, { lists: message.lists, goneAt: null });
    return true;
  }

  /** Returns a page of the agents that have changed. Any cursor that is not this process's starts over. */
  agentsSince(cursor: string): AgentChanges {
    const [epoch, change] = cursor.split("-");
    const after = epoch === this.#epoch ? Number(change) || 0 : 0;
    const changed =
      after === this.#changes ? [] : [...this.#agents.values()].filter((it) => it.change > after);
    const page = changed.slice(0, agentsPerPage);
    const now = this.#env.clock.monotonic();
    return {
      cursor: `${this.#epoch}-${page.at(-1)?.change ?? this.#changes}`,
      hasMore: changed.length > page.length,
      agents: page.map(({ change: _change, goneAt, ...agent }) => ({
        ...agent,
        goneForMs: goneAt === null ? null : Math.floor(now - goneAt),
      })),
    };
  }

  #announce(link: Link): void {
    if (this.#announced.length > 0 && link.supports("blocks"))
      link.send({ type: "block-lists", lists: this.#announced });
  }

  #read({ keys }: { readonly keys: readonly string[] }): BlockEntry[] {
    const entries: BlockEntry[] = [];
    let bytes = 0;
    for (const entry of keys.flatMap((key) => this.lists.findEntry(key) ?? [])) {
      bytes += Buffer.byteLength(JSON.stringify(entry));
      if (bytes > responseBytesMax && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }

  #note(link: Link, state: Pick<AgentRecord, "lists" | "goneAt">): void {
    if (link.isTemporary) return;
    const { node, hello } = link;
    const facts = { node, name: hello.name, takesBlocks: link.supports("blocks") };
    this.#agents.delete(node);
    this.#agents.set(node, { ...facts, ...state, change: ++this.#changes });
    const [first] = this.#agents.keys();
    if (first !== undefined && this.#agents.size > agentsMax) this.#agents.delete(first);
  }
}

function announcementOf({ entries, ...list }: SwarmBlockList): AnnouncedList {
  return { ...list, keys: entries.map(blockEntryKey) };
}
