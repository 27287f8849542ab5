// The blocked images of one node: a list for each registry installation. A digest is refused while any
// list has it. A list is only ever replaced by a later version, so a supernode that has missed a change or
// lost its disk lifts nothing.

import { type Env, err, type Result } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import {
  type BlockEntry,
  blockEntryKey,
  blockListLimits,
  type Digest,
  DigestIndex,
  type ListVersion,
  type SwarmBlockList,
} from "@sampan/oci/model";
import { sourceFailure } from "../source/refusals.ts";
import type { FoundManifest, ManifestRequest, Refusal } from "../source/source.ts";
import { BlockedContent, type BlockedContentDeps } from "./blocked-content.ts";

export interface StoredBlocks {
  readonly lists: readonly SwarmBlockList[];
  /** What is still to be dropped from the cache. */
  readonly undropped: readonly Digest[];
}

export interface BlockStore {
  readonly loaded: StoredBlocks;
  /** Resolves with true once the state survives a power failure, and with false if it cannot be written. */
  save(state: StoredBlocks): Promise<boolean>;
}

export interface BlockListsDeps extends BlockedContentDeps {
  /** Without it, the lists last as long as the process. */
  readonly blockStore?: BlockStore | undefined;
  /** Called when `stored` has changed. */
  readonly onStored?: () => void;
}

type Found = Result<FoundManifest, Refusal>;

const upkeepMs = 30_000;

export class BlockLists {
  readonly #env: Env;
  readonly #deps: BlockListsDeps;
  readonly #content: BlockedContent;
  readonly #lists: Map<string, SwarmBlockList>;
  #entries = new Map<string, BlockEntry>();
  #blocked = new DigestIndex<{ readonly registry: string; readonly prefixes: readonly string[] }>();
  #stored: readonly ListVersion[];
  #isSaved = true;

  constructor(env: Env, deps: BlockListsDeps) {
    const { lists = [], undropped = [] } = deps.blockStore?.loaded ?? {};
    this.#env = env;
    this.#deps = deps;
    this.#content = new BlockedContent(env, deps, undropped);
    this.#lists = new Map(lists.map((list) => [list.id, list]));
    this.#stored = this.#versions();
    this.#index();
  }

  get all(): readonly SwarmBlockList[] {
    return [...this.#lists.values()];
  }

  /** The versions that a restart would keep. */
  get stored(): readonly ListVersion[] {
    return this.#stored;
  }

  find(id: string): SwarmBlockList | undefined {
    return this.#lists.get(id);
  }

  findEntry(key: string): BlockEntry | undefined {
    return this.#entries.get(key);
  }

  /** Returns true if the list would replace what this node has. */
  isNewer({ id, version }: ListVersion): boolean {
    return version > (this.#lists.get(id)?.version ?? 0);
  }

  /** Applies a newer list at once, and stores it in the background. Returns false if there is no room. */
  replace(list: SwarmBlockList): boolean {
    if (!this.#lists.has(list.id) && this.#lists.size >= blockListLimits.listsMax) {
      const empty = this.all.find(({ entries }) => entries.length === 0);
      if (empty === undefined) return false;
      this.#lists.delete(empty.id);
    }
    this.#content.add(list.entries.filter((entry) => !this.#entries.has(blockEntryKey(entry))));
    this.#lists.set(list.id, list);
    this.#index();
    const { id, registry, entries } = list;
    this.#env.log.info("received a list of blocks", { id, registry, blocks: entries.length });
    this.#isSaved = false;
    void this.#dropAndSave();
    return true;
  }

  /** Runs `find`, unless the request or its result names a blocked manifest. */
  async guard(wanted: ManifestRequest, find: () => Promise<Found>): Promise<Found> {
    const found = this.#check(wanted, wanted.reference) ?? (await find());
    return this.#check(wanted, found.ok ? found.value.digest : wanted.reference) ?? found;
  }

  /** Records that a client reads a part of the blob, as a lazily pulled container does. */
  noteRange(digest: Digest): void {
    this.#content.noteRange(digest);
  }

  /** Drops what had to stay in the cache so far, and repeats a write that has failed. */
  run(signal: AbortSignal): Promise<void> {
    const task = { intervalMs: upkeepMs, run: () => this.#dropAndSave() };
    return runPeriodically(this.#env.clock, task, signal);
  }

  #check({ repository }: ManifestRequest, digest: string): Found | null {
    const block = this.#blocked
      .get(digest)
      .find(
        ({ prefixes }) => prefixes.length === 0 || prefixes.some((it) => repository.startsWith(it)),
      );
    if (block === undefined) return null;
    const message = `${digest} is blocked by ${block.registry}; \`sampan block list\` there shows why`;
    return err(sourceFailure("blocked", 451, message));
  }

  async #dropAndSave(): Promise<void> {
    if (await this.#content.drop()) this.#isSaved = false;
    if (this.#isSaved) return;
    this.#isSaved = true;
    const versions = this.#versions();
    const state = { lists: this.all, undropped: this.#content.undropped };
    if ((await this.#deps.blockStore?.save(state)) === false) this.#isSaved = false;
    else {
      this.#stored = versions;
      this.#deps.onStored?.();
    }
  }

  #versions(): ListVersion[] {
    return this.all.map(({ id, version }) => ({ id, version }));
  }

  #index(): void {
    this.#entries = new Map();
    this.#blocked = new DigestIndex();
    for (const { registry, entries } of this.#lists.values()) {
      for (const entry of entries) {
        this.#entries.set(blockEntryKey(entry), entry);
        for (const digest of [entry.digest, ...entry.manifests])
          this.#blocked.add(digest, { registry, prefixes: entry.prefixes });
      }
    }
  }
}
