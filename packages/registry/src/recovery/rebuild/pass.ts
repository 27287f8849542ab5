// One pass over the journal (owners.core.ts). The journal lists all tags after all manifests, so a
// second reader supplies them. One repository's tags and indexes are in memory at a time.

import { type Digest, parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import { type ProjectName, parseProjectName } from "../../base/index.ts";
import { noteCount } from "../../content/index.ts";
import {
  type DeletionEntry,
  deletionOf,
  type JournalEntry,
  type LabelEntry,
  type ManifestEntry,
  madeMs,
  nameOf,
  projectIn,
  type RepositoryEntry,
  type TagEntry,
} from "../journal/entries.core.ts";
import type { Journal } from "../journal/reader.ts";
import { type BatchDeps, Batches, loadItem, pagesOf } from "./batches.ts";
import { rebuildLabel } from "./labels.store.ts";
import { displace, displacedInfix, type Owners, takesImages } from "./owners.core.ts";
import { rebuildProject, rebuildRepositories } from "./projects.store.ts";
import { omit } from "./report.core.ts";

const entriesTogether = 1_000;

export interface PassDeps extends BatchDeps {
  readonly journal: Journal;
  readonly owners: Owners;
  onProgress(done: number, total: number): void;
}

interface OpenRepository {
  readonly name: RepositoryName;
  /** The tags whose manifest has not been written. */
  readonly tags: Map<Digest, TagEntry[]>;
  /** Indexes and eStargz copies, which are written after the manifests that they refer to. */
  readonly waiting: Map<Digest, ManifestEntry>;
  /** The manifests with a lost deletion. One comes back only if a later index or tag needs it. */
  readonly deleted: Map<Digest, ManifestEntry>;
}

export class Pass {
  readonly #deps: PassDeps;
  readonly #number: number;
  readonly #batches: Batches;
  /** The name that each project gets, or null if it takes no images. */
  readonly #projects = new Map<ProjectName, ProjectName | null>();
  readonly #repositories: RepositoryEntry[] = [];
  readonly #labels = new Map<number, LabelEntry>();
  #manifestsTotal = 0;
  #manifestsDone = 0;

  constructor(deps: PassDeps, number: number) {
    this.#deps = deps;
    this.#number = number;
    this.#batches = new Batches(deps);
  }

  async run(): Promise<void> {
    const { journal, table, target, blobs, signal } = this.#deps;
    const tags = this.#readAhead();
    let next = await tags.next();
    await this.#writeRepositories();
    await this.#writeLabels();
    if (this.#number === 0 && !target.isDryRun && journal.faults().length > 0) {
      await table.hashUnnamed(blobs, target.read, signal);
    }
    const openRepository = async (name: RepositoryName): Promise<OpenRepository> => {
      const own = new Map<Digest, TagEntry[]>();
      for (; !next.done && next.value.repository <= name; next = await tags.next()) {
        const { repository, digest } = next.value;
        if (repository !== name) await this.#omitTag(next.value);
        else own.getOrInsert(digest, []).push(next.value);
      }
      return { name, tags: own, waiting: new Map(), deleted: new Map() };
    };
    try {
      let open: OpenRepository | undefined;
      for await (const entry of this.#entries()) {
        signal.throwIfAborted();
        const subject = entry.type === "deletion" ? entry.of : entry;
        if (subject.type === "tag") break;
        if (subject.type !== "manifest") continue;
        if (open?.name !== subject.repository) {
          if (open) await this.#closeRepository(open);
          open = await openRepository(subject.repository);
        }
        const deletion = deletionOf(entry);
        const own = open.tags.get(subject.digest) ?? [];
        if (entry.type !== "manifest" || deletion?.isPermanent) open.tags.delete(subject.digest);
        else if (deletion === null || own.some((tag) => arrivalMs(tag) > deletion.deletedMs)) {
          await this.#addManifest(open, entry, { mayWait: true });
        } else {
          open.tags.delete(entry.digest);
          open.deleted.set(entry.digest, entry);
        }
      }
      if (open) await this.#closeRepository(open);
      for (; !next.done; next = await tags.next()) await this.#omitTag(next.value);
      await this.#batches.flush();
    } finally {
      await this.#batches.settle();
    }
    for (const page of pagesOf([...this.#projects.values()], entriesTogether)) {
      await target.write(async (transaction) => {
        for (const project of page) if (project) noteCount(transaction, project);
      });
    }
  }

  #entries(): AsyncGenerator<JournalEntry> {
    const { journal, owners } = this.#deps;
    return journal.entries((entry, branch) => owners.isInPass(entry, branch, this.#number));
  }

  /** Yields the tags. On the way to them, it handles everything that manifests depend on. */
  async *#readAhead(): AsyncGenerator<TagEntry> {
    for await (const entry of this.#entries()) {
      this.#deps.signal.throwIfAborted();
      const deletion = deletionOf(entry);
      if (deletion !== null) this.#noteDeletion(deletion);
      else if (entry.type === "blob") this.#deps.table.add(entry);
      else if (entry.type === "manifest") this.#manifestsTotal += 1;
      else if (entry.type === "tag") yield entry;
      else if (entry.type === "label") this.#labels.set(entry.id, entry);
      else if (entry.type === "project") {
        if (!this.#deps.deletions.covers(entry, madeMs(entry)))
          await this.#projectFor(entry.project);
      } else if (entry.type === "repository") {
        const placed = await this.#place(entry);
        if (placed && this.#repositories.push(placed) >= entriesTogether)
          await this.#writeRepositories();
      }
    }
  }

  /** Creates the project on first use, also if its own entry was in a lost file. */
  async #projectFor(name: ProjectName): Promise<ProjectName | null> {
    const known = this.#projects.get(name);
    if (known !== undefined) return known;
    const { owners, deletions, target, report, clock } = this.#deps;
    this.#projects.set(name, null);
    const found = owners.target(name, this.#number);
    if (found === null) return null;
    let entry = found;
    const write = async () => {
      // A user has deleted the project that an earlier rebuild made for these images.
      if (entry.project !== name && deletions.covers(entry, madeMs(entry))) return null;
      if (parseProjectName(entry.project) === null) return "taken";
      return target.write((transaction) => rebuildProject(transaction, entry, clock.now()));
    };
    let state = await write();
    if (state === "routed") omit(report, "routed", name);
    if (state === "routed" && takesImages(entry)) {
      // The journal lacks the cache's endpoint, and may have the only copies of its images.
      entry = displace(entry);
      state = await write();
    }
    if (state === null) return null;
    if (state === "taken" && !target.isDryRun)
      omit(report, "refused", `all of ${name} (the name ${entry.project} is not available)`);
    if (state === "routed" || state === "closed" || (state === "taken" && !target.isDryRun))
      return null;
    if (state === "added") report.added.projects += 1;
    if (entry.project !== name) omit(report, "renamed", `${name} is now ${entry.project}`);
    this.#projects.set(name, entry.project);
    return entry.project;
  }

  /** Returns the entry with the repository that gets it, or null if it does not come back. */
  async #place<Entry extends RepositoryEntry | ManifestEntry | TagEntry>(
    entry: Entry,
    arrivedMs = arrivalMs(entry),
  ): Promise<Entry | null> {
    const { deletions, report } = this.#deps;
    if (deletions.covers(entry, arrivedMs)) {
      if (entry.type !== "repository") omit(report, "changed-later", nameOf(entry));
      return null;
    }
    const name = projectIn(entry);
    const project = name && (await this.#projectFor(name));
    if (name === null || project === null) return null;
    if (project === name) return entry;
    const renamed = parseRepositoryName(project + entry.repository.slice(name.length));
    if (!renamed.ok) omit(report, "refused", `${nameOf(entry)} (its new name is too long)`);
    const placed = renamed.ok ? { ...entry, repository: renamed.value } : null;
    return placed && deletions.covers(placed, arrivedMs) ? null : placed;
  }

  async #writeLabels(): Promise<void> {
    const { target, deletions, labelIds, report, clock } = this.#deps;
    const waiting = this.#labels;
    for (const entry of waiting.values()) {
      waiting.delete(entry.id);
      if (deletions.covers(entry, madeMs(entry))) continue;
      const project = entry.project && (await this.#projectFor(entry.project));
      if (entry.project !== null && project === null) continue;
      const { id, isAdded } = await target.write((transaction) =>
        rebuildLabel(transaction, { ...entry, project }, { waiting, nowMs: clock.now() }),
      );
      labelIds.set(entry.id, id);
      if (isAdded) report.added.labels += 1;
    }
  }

  async #writeRepositories(): Promise<void> {
    const { target, report } = this.#deps;
    const page = this.#repositories.splice(0);
    const added = await target.write((transaction) => rebuildRepositories(transaction, page));
    report.added.repositories += added;
  }

  async #addManifest(
    open: OpenRepository,
    entry: ManifestEntry,
    { mayWait, neededMs = 0 }: { readonly mayWait: boolean; readonly neededMs?: number },
  ): Promise<void> {
    const { blobs, report } = this.#deps;
    open.waiting.delete(entry.digest);
    open.deleted.delete(entry.digest);
    const own = open.tags.get(entry.digest) ?? [];
    const arrivedMs = own.reduce(
      (ms, tag) => Math.max(ms, arrivalMs(tag)),
      Math.max(neededMs, madeMs(entry)),
    );
    const placed = await this.#place(entry, arrivedMs);
    const item = placed && (await loadItem(blobs, placed));
    if (placed && !item) omit(report, "manifest-missing", nameOf(entry));
    if (item) {
      const needed = [...item.outline.children, ...(entry.copyOf ? [entry.copyOf.original] : [])];
      if (mayWait && needed.length > 0) {
        open.waiting.set(entry.digest, entry);
        return;
      }
      for (const digest of needed) {
        const deleted = open.deleted.get(digest);
        const isRevived = arrivedMs > (deleted?.lostDeletion?.deletedMs ?? arrivedMs);
        const earlier = isRevived ? deleted : open.waiting.get(digest);
        if (earlier)
          await this.#addManifest(open, earlier, { mayWait: false, neededMs: arrivedMs });
      }
      const tags = await Promise.all(own.map((tag) => this.#place(tag)));
      await this.#batches.add(
        item,
        tags.filter((tag) => tag !== null),
      );
    }
    if (item || !placed) open.tags.delete(entry.digest);
    if (entry.lostDeletion === undefined)
      this.#deps.onProgress(++this.#manifestsDone, this.#manifestsTotal);
  }

  async #closeRepository(open: OpenRepository): Promise<void> {
    for (const entry of open.waiting.values())
      await this.#addManifest(open, entry, { mayWait: false });
    for (const tag of [...open.tags.values()].flat()) await this.#omitTag(tag);
  }

  async #omitTag(entry: TagEntry): Promise<void> {
    if (await this.#place(entry)) omit(this.#deps.report, "manifest-missing", nameOf(entry));
  }

  #noteDeletion({ of, deletedMs }: DeletionEntry): void {
    if (this.#number > 0 || of.type === "blob" || of.type === "label") return;
    const isContainer = of.type === "project" || of.type === "repository";
    // The reader cannot match a deletion in a renamed project with the entry under the old name.
    if (isContainer || of.repository.includes(displacedInfix))
      this.#deps.deletions.add(of, deletedMs);
  }
}

/** A tag's version is the time of its last write, also if a restore has kept its push time. */
function arrivalMs(entry: RepositoryEntry | ManifestEntry | TagEntry): number {
  return entry.type === "tag" ? entry.tagVersion : madeMs(entry);
}
