// A supernode's copy of the cluster's eviction list. The operator changes the files of evictions.ts on
// any supernode. That one gives the change a version, by which the others merge it into their files.
// An eviction also revokes the token with which the node joined, or it could return with a new key.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Env, errorMessage } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import { tryParseJson } from "@sampan/env/parse";
import { type EvictionRecord, sharedEvictionsMax } from "../wire/key-messages.ts";
import type { NodeId } from "../wire/messages.ts";
import { evictNode, isNodeId, readEvicted, readmitNode } from "./evictions.ts";
import { readFiles, replaceFiles } from "./key-files.ts";

const fileName = "nodes.json";
/** Beyond this, the token of the oldest join is forgotten. */
const joinsMax = 32_768;

interface SavedNodes {
  readonly records: readonly EvictionRecord[];
  readonly joins: readonly (readonly [node: NodeId, token: string])[];
}

/** Throws IoError `io`. */
export async function openEvictionList(env: Env, directory: string): Promise<EvictionList> {
  const files = await readFiles(directory, [fileName]);
  const saved = tryParseJson(files?.[fileName] ?? "") as SavedNodes;
  const isValid =
    Array.isArray(saved?.records) &&
    saved.records.every((each) => isNodeId(each?.node) && Number.isInteger(each.version)) &&
    Array.isArray(saved.joins) &&
    saved.joins.every(Array.isArray);
  // The evictions themselves are in their own files.
  if (files !== null && !isValid) env.log.warn(`ignoring the damaged ${fileName}`, { directory });
  const list = new EvictionList(env, directory, isValid ? saved : { records: [], joins: [] });
  await list.reload();
  return list;
}

export class EvictionList {
  readonly #env: Env;
  readonly #directory: string;
  readonly #records: Map<NodeId, EvictionRecord>;
  readonly #joins: Map<NodeId, string>;
  readonly #changes = new Mutex();
  #nodes: ReadonlySet<NodeId> = new Set();
  #revision = 0;
  #isSaved = true;
  #hasFile: boolean;
  #hasWarned = false;

  constructor(env: Env, directory: string, { records, joins }: SavedNodes) {
    this.#env = env;
    this.#directory = directory;
    this.#records = new Map(records.map((record) => [record.node, record]));
    this.#joins = new Map(joins);
    this.#hasFile = records.length > 0;
  }

  get nodes(): ReadonlySet<NodeId> {
    return this.#nodes;
  }

  /** Grows with each change of a record. */
  get revision(): number {
    return this.#revision;
  }

  get records(): readonly EvictionRecord[] {
    return [...this.#records.values()]
      .sort((a, b) => b.version - a.version)
      .slice(0, sharedEvictionsMax);
  }

  isRevoked(token: string): boolean {
    return [...this.#records.values()].some((record) => record.isEvicted && record.token === token);
  }

  noteJoin(node: NodeId, token: string): void {
    this.#joins.delete(node);
    const [oldest] = this.#joins.keys();
    if (this.#joins.size >= joinsMax && oldest !== undefined) this.#joins.delete(oldest);
    this.#joins.set(node, token);
    this.#isSaved = false;
  }

  /** Takes the operator's changes from the files. Throws IoError `io`. */
  reload(): Promise<void> {
    return this.#changes.run(() => this.#reload());
  }

  /** Takes another supernode's records. Throws IoError `io`. */
  merge(records: readonly EvictionRecord[]): Promise<void> {
    return this.#changes.run(async () => {
      await this.#reload();
      for (const record of records) {
        const own = this.#records.get(record.node);
        const latest = own === undefined || rankOf(record) > rankOf(own) ? record : own;
        // A node that was readmitted may have joined with another token since.
        const token =
          [latest, own, record].find((each) => each?.isEvicted && each.token)?.token ?? "";
        if (latest === own && (!own.isEvicted || token === own.token)) continue;
        await (latest.isEvicted ? evictNode : readmitNode)(this.#directory, record.node);
        this.#set({ ...latest, token });
        const nodes = new Set(this.#nodes).add(record.node);
        if (!latest.isEvicted) nodes.delete(record.node);
        this.#nodes = nodes;
      }
    });
  }

  /** Stores the versions and tokens, if they have changed. After a failure, the next call tries again. */
  async save(): Promise<void> {
    if (this.#isSaved) return;
    this.#isSaved = true;
    const saved: SavedNodes = { records: [...this.#records.values()], joins: [...this.#joins] };
    try {
      await replaceFiles(this.#directory, { [fileName]: JSON.stringify(saved) });
      this.#hasFile = true;
    } catch (error) {
      this.#isSaved = false;
      if (!this.#hasWarned)
        this.#env.log.warn(`cannot store ${fileName}`, { reason: errorMessage(error) });
      this.#hasWarned = true;
    }
  }

  async #reload(): Promise<void> {
    this.#nodes = await readEvicted(this.#directory);
    for (const node of new Set([...this.#nodes, ...this.#records.keys()])) {
      const last = this.#records.get(node);
      const isEvicted = this.#nodes.has(node);
      if (isEvicted === last?.isEvicted) continue;
      // An emptied directory must not readmit the node on all supernodes. They will send its record again.
      if (!isEvicted && this.#hasFile && !existsSync(join(this.#directory, fileName))) {
        this.#records.delete(node);
        this.#revision += 1;
        continue;
      }
      // The clock orders only changes that were made without knowledge of each other.
      const version = Math.max((last?.version ?? 0) + 1, Math.floor(this.#env.clock.now()));
      this.#set({ node, version, isEvicted, token: "" });
    }
  }

  #set(record: EvictionRecord): void {
    this.#records.set(record.node, {
      ...record,
      token: this.#joins.get(record.node) ?? record.token,
    });
    this.#revision += 1;
    this.#isSaved = false;
  }
}

/** With equal versions, the eviction wins. */
function rankOf({ version, isEvicted }: EvictionRecord): number {
  return 2 * version + Number(isEvicted);
}
