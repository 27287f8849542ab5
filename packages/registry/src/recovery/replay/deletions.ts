// The part of the replay that runs only on request, while no registry runs: it repeats deletions. They go
// to the recycle bin with their original time, and free their names before a rebuild adds anything.

import { type Env, IoError, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { listIds, withSnapshot } from "../../base/index.ts";
import {
  deleteArtifact,
  deleteLabel,
  deleteRepository,
  deleteTag,
  finishDeletion,
  listDeletions,
  projectDeletions,
} from "../../content/index.ts";
import { deleteProject, finishProjectDeletion } from "../../projects/index.ts";
import { keyOf, scopesOf } from "../journal/entries.core.ts";
import { entryAcrossBranches } from "../journal/precedence.core.ts";
import type { ObjectRows } from "../journal/reader.ts";
import type { Target } from "../target.store.ts";
import { type Deletion, examine, findStored, type LostDeletion } from "./deletions.store.ts";

export type OnRepeated = (
  outcome: "restricted" | "purged" | "not-purged" | "deleted-again" | "not-deleted",
  line: string,
) => void;

export interface DeletionRequest {
  readonly target: Target;
  readonly actor: string;
  /** The store has nothing to close or delete. */
  readonly wasEmpty: boolean;
  /** A later time is from a wrong clock. */
  readonly futureMs: number;
  /** When each label was last added to a manifest. The replay adds what the journal has. */
  readonly labelledMs: Map<number, number>;
  /** Gets the `keyOf` of the deleted projects and repositories, and in a dry run of all objects. */
  readonly gone: Set<string>;
}

type Options = DeletionRequest & { readonly signal: AbortSignal; readonly onRepeated: OnRepeated };

/** Finishes the store's own deletions, which would refuse what the lost commits have pushed since. */
export async function finishBegunDeletions(env: Env, store: Store): Promise<void> {
  for (;;) {
    const [repository] = await listDeletions(store, null, 1);
    if (repository === undefined) break;
    isDone(await finishDeletion(store, repository));
  }
  for (const name of await withSnapshot(store, (reader) => listIds(reader, projectDeletions))) {
    isDone(await finishProjectDeletion({ env, store, name }));
  }
}

export class LostDeletions {
  readonly #env: Env;
  readonly #store: Store;
  readonly #options: Options;
  /** The deletions of one type in one repository, which can depend on each other. */
  readonly #group: LostDeletion[] = [];
  /** These wait until all manifests have been read. */
  readonly #labels: LostDeletion[] = [];

  constructor(env: Env, store: Store, options: Options) {
    this.#env = env;
    this.#store = store;
    this.#options = options;
  }

  /** The objects must arrive in the order of the journal. */
  async add(objects: readonly ObjectRows[]): Promise<void> {
    const { target, futureMs, labelledMs, gone, signal } = this.#options;
    signal.throwIfAborted();
    for (const entry of objects.map((rows) => entryAcrossBranches(rows, futureMs))) {
      if (entry?.type !== "manifest") continue;
      for (const id of entry.labels ?? [])
        labelledMs.set(id, Math.max(entry.labelledMs?.[id] ?? 0, labelledMs.get(id) ?? 0));
    }
    for (const deletion of await target.read((reader) => findStored(reader, objects, futureMs))) {
      const [first] = this.#group;
      if (first && groupOf(first) !== groupOf(deletion)) await this.#repeat(this.#group.splice(0));
      const lost = await target.read((reader) => examine(reader, deletion, futureMs));
      if (lost === null || scopesOf(lost.owner ?? lost.of).some((key) => gone.has(key))) continue;
      (lost.of.type === "label" ? this.#labels : this.#group).push(lost);
    }
  }

  async finish(): Promise<void> {
    await this.#repeat(this.#group.splice(0));
    // The recycle bin has no labels, so one that users have assigned since must stay.
    const isUsed = ({ of, deletedMs }: Deletion): boolean =>
      of.type === "label" && (this.#options.labelledMs.get(of.id) ?? 0) > deletedMs;
    await this.#repeat(this.#labels.map((lost) => ({ ...lost, mustStay: isUsed(lost) })));
  }

  /** Accessories come last, so that they share the entry of their subject. A child waits for its index. */
  async #repeat(all: readonly LostDeletion[]): Promise<void> {
    const { target, gone, onRepeated } = this.#options;
    const left = new Set(all.toSorted((a, b) => Number(a.isAccessory) - Number(b.isAccessory)));
    for (let before = Number.POSITIVE_INFINITY; left.size < before;) {
      before = left.size;
      for (const lost of left) {
        if (!lost.mustStay && (target.isDryRun || isDone(await this.#delete(lost))))
          left.delete(lost);
      }
    }
    for (const lost of all) {
      const { of, name, isPurge } = lost;
      const isContainer = of.type === "project" || of.type === "repository";
      if (!left.has(lost) && (isContainer || target.isDryRun)) gone.add(keyOf(of));
      // Only the cut can justify a purge, and those are done unless this is a dry run.
      if (isPurge) onRepeated(target.isDryRun ? "purged" : "not-purged", name);
      else onRepeated(left.has(lost) ? "not-deleted" : "deleted-again", name);
    }
  }

  #delete({ of, deletedMs }: Deletion): Promise<Result<unknown, { readonly code: string }>> {
    const store = this.#store;
    this.#options.signal.throwIfAborted();
    const by = { actor: this.#options.actor, nowMs: Math.min(deletedMs, this.#env.clock.now()) };
    switch (of.type) {
      case "project":
        return deleteProject(this.#env, store, { ...by, name: of.project, isRecursive: true });
      case "label":
        return deleteLabel(store, { ...by, id: of.id });
      case "repository":
        return deleteRepository(store, { ...by, repository: of.repository });
      case "manifest":
        return deleteArtifact(store, { ...by, repository: of.repository, digest: of.digest });
      case "tag":
        return deleteTag(store, { ...by, repository: of.repository, tag: of.tag });
    }
  }
}

const groupOf = ({ of }: Deletion): string => `${of.type} ${"repository" in of && of.repository}`;

/** Returns false for a refusal. An object that is already gone counts as deleted. */
function isDone(result: Result<unknown, { readonly code: string }>): boolean {
  if (result.ok) return true;
  const { code } = result.error;
  if (code === "contended" || code === "undetermined")
    throw new IoError("unavailable", "the metadata store did not confirm a deletion");
  return code.endsWith("-unknown");
}
