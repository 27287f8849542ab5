// Decides whether the list of blocks has room for a change (ADR 0079).
//
// The registry's own blocks have a reserved part. In the rest, a source may hold only as much as it leaves
// free for the others. No block is ever dropped to make room, or a new source could lift another's blocks.

import { blockListLimits } from "@sampan/oci/model";
import type { Block } from "./tables.store.ts";

interface Usage {
  blocks: number;
  /** The manifests, blobs and repository names, which every process keeps in memory. */
  digests: number;
}

/** A group of blocks that have a limit together. */
interface Share {
  readonly name: string;
  /** The share may be this many times as large as the free room. */
  readonly timesFree: number;
  /** Set for the share of a project. */
  readonly project?: string;
}

const ownMax: Readonly<Usage> = { blocks: 1_000, digests: 50_000 };
/** It is twice `ownMax`, so that the whole list of one source fits in its share. */
const othersMax: Readonly<Usage> = {
  blocks: blockListLimits.entriesMax - ownMax.blocks,
  digests: blockListLimits.digestsMax - ownMax.digests,
};
const scopesMax = 1_000;
const units = { blocks: "blocks", digests: "manifests and blobs in blocks" } as const;

const own: Share = { name: "the registry", timesFree: Number.POSITIVE_INFINITY };
const others: Share = { name: "the other registries", timesFree: Number.POSITIVE_INFINITY };

const projectIn = (prefix: string): string => prefix.slice(0, prefix.indexOf("/"));
const keyOf = ({ source, digest }: Block): string => `${source} ${digest}`;

function sharesOf({ source, scopes = [] }: Block): Share[] {
  if (source === "") return [own];
  const shares: Share[] = [{ name: source, timesFree: 1 }];
  // What a source passes on must not crowd out the blocks that it makes itself.
  if (scopes.every(({ hops }) => hops > 0))
    shares.push({ name: `the sources of ${source}`, timesFree: 0.5 });
  // A project's administrator can create any number of accounts.
  for (const project of new Set(scopes.map(({ prefix }) => projectIn(prefix))))
    shares.push({ name: `project ${project}`, timesFree: 3, project });
  return [...shares, others];
}

function weightOf({ manifests, blobs, holders = [], scopes = [] }: Block): number {
  return 1 + manifests.length + blobs.length + holders.length + scopes.length;
}

/** Follows the list through a series of changes. */
export class BlockShares {
  readonly #blocks = new Map<string, Block>();
  readonly #used = new Map<string, Usage>();

  constructor(list: readonly Block[]) {
    for (const block of list) this.#set(keyOf(block), block);
  }

  /** Counts a block from another registry with the scopes that an undo has left. That is never refused. */
  release(block: Block): void {
    this.#set(keyOf(block), block.scopes?.length ? block : undefined);
  }

  /**
   * Counts the new or changed block and returns null, or returns why it does not fit. If the change is for
   * the scope `prefix`, the shares of the block's other projects do not limit it.
   */
  take(block: Block, prefix?: string): string | null {
    if ((block.scopes?.length ?? 0) > scopesMax) return `a block applies in ${scopesMax} projects`;
    const key = keyOf(block);
    const stored = this.#blocks.get(key);
    const shares = sharesOf(block)
      .filter(({ project }) => !project || !prefix || project === projectIn(prefix))
      .map((share) => ({ ...share, before: { ...this.#usageOf(share) } }));
    this.#set(key, block);
    const [part, max] = block.source === "" ? [own, ownMax] : [others, othersMax];
    for (const unit of ["blocks", "digests"] as const) {
      const free = max[unit] - this.#usageOf(part)[unit];
      const exceeded = shares.find((share) => {
        const used = this.#usageOf(share)[unit];
        return used > share.before[unit] && (free < 0 || used / share.timesFree > free);
      });
      if (exceeded === undefined) continue;
      this.#set(key, stored);
      return `the share of ${exceeded.name} is full, with ${exceeded.before[unit]} ${units[unit]}`;
    }
    return null;
  }

  #usageOf({ name }: Share): Usage {
    return this.#used.getOrInsert(name, { blocks: 0, digests: 0 });
  }

  #set(key: string, block: Block | undefined): void {
    const stored = this.#blocks.get(key);
    if (stored !== undefined) this.#count(stored, -1);
    if (block === undefined) this.#blocks.delete(key);
    else {
      this.#blocks.set(key, block);
      this.#count(block, 1);
    }
  }

  #count(block: Block, sign: 1 | -1): void {
    for (const share of sharesOf(block)) {
      const usage = this.#usageOf(share);
      usage.blocks += sign;
      usage.digests += sign * weightOf(block);
    }
  }
}
