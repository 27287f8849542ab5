// One pass over the journal (owners.core.ts). The journal lists all tags after all manifests, so a
// second reader supplies them. One repository's tags and indexes are in memory at a time.

import { type Digest, parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import { manifestLinks, tagRecords } from "../../content/manifests/manifest-records.ts";
import { type ProjectName, parseProjectName } from "../../core/project-name.ts";
import type {
  DeletionEntry,
  JournalEntry,
  ManifestEntry,
  ProjectEntry,
  RepositoryEntry,
  Subject,
  TagEntry,
} from "../journal/entries.core.ts";
import type { Journal } from "../journal/reader.ts";
import { noteCount } from "../quotas/tables.store.ts";
import { type BatchDeps, Batches, loadItem, pagesOf } from "./batches.ts";
import type { Deletions } from "./deletions.store.ts";
import { displacedInfix, type Owners, projectIn } from "./owners.core.ts";
import { narrowProject, rebuildProject, rebuildRepositories } from "./projects.store.ts";
import { omit } from "./report.core.ts";

const entriesTogether = 1_000;

export interface PassDeps extends BatchDeps {
  readonly journal: Journal;
  readonly owners: Owners;
  readonly deletions: Deletions;
  onProgress(done: number, total: number): void;
}

interface OpenRepository {
  readonly name: RepositoryName;
  /** The tags whose manifest has not been written. */
  readonly tags: Map<Digest, TagEntry[]>;
  /** Indexes and eStargz copies, which are written after the manifests that they refer to. */
  readonly waiting: Map<Digest, ManifestEntry>;
}

export class Pass {
  readonly #deps: PassDeps;
  readonly #number: number;
  readonly #batches: Batches;
  /** The name that each project gets, or null if it takes no images. */
  readonly #projects = new Map<ProjectName, ProjectName | null>();
  readonly #repositories: RepositoryEntry[] = [];
  readonly #deleted: Extract<Subject, { type: "tag" | "manifest" }>[] = [];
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
    if (this.#number === 0 && !target.isDryRun && journal.faults().length > 0) {
      await table.hashUnnamed(blobs, target.read, signal);
    }
    const openRepository = async (name: RepositoryName): Promise<OpenRepository> => {
      const own = new Map<Digest, TagEntry[]>();
      for (; !next.done && next.value.repository <= name; next = await tags.next()) {
        const { repository, digest } = next.value;
        if (repository !== name) await this.#omitTag(next.value);
        else if (own.has(digest)) own.get(digest)?.push(next.value);
        else own.set(digest, [next.value]);
      }
      return { name, tags: own, waiting: new Map() };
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
        if (entry.type === "manifest") await this.#addManifest(open, entry, { mayWait: true });
        else open.tags.delete(subject.digest);
      }
      if (open) await this.#closeRepository(open);
      for (; !next.done; next = await tags.next()) await this.#omitTag(next.value);
      await this.#batches.flush();
    } finally {
      await this.#batches.settle();
    }
    await this.#reportDeleted();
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
      if ("wasDeleted" in entry && !this.#deps.deletions.covers(entry, entry.pushedMs))
        omit(this.#deps.report, "not-deleted", nameOf(entry));
      if (entry.type === "blob") this.#deps.table.add(entry);
      else if (entry.type === "manifest") this.#manifestsTotal += 1;
      else if (entry.type === "tag") yield entry;
      else if (entry.type === "deletion") await this.#noteDeletion(entry);
      else if (entry.type === "project") await this.#projectFor(entry.project);
      else {
        const placed = await this.#place(entry, entry.createdMs);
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
    const entry = owners.target(name, this.#number);
    if (entry === null || deletions.covers(entry, entry.createdMs)) return null;
    const state =
      parseProjectName(entry.project) === null
        ? "taken"
        : await target.write((transaction) => rebuildProject(transaction, entry, clock.now()));
    if (state === "present" || state === "closed") await this.#narrow(entry);
    if (state === "routed") omit(report, "routed", name);
    if (state === "taken" && !target.isDryRun)
      omit(report, "refused", `all of ${name} (the name ${entry.project} is not available)`);
    if (state === "routed" || state === "closed" || (state === "taken" && !target.isDryRun))
      return null;
    if (state === "added") report.added.projects += 1;
    if (entry.project !== name) omit(report, "renamed", `${name} is now ${entry.project}`);
    this.#projects.set(name, entry.project);
    return entry.project;
  }

  /** Runs before any image is added, so that older metadata never publishes a private one. */
  async #narrow(entry: ProjectEntry): Promise<void> {
    const { owners, target, report, clock } = this.#deps;
    const visibility = owners.restrictionOf(entry);
    if (visibility === undefined) return;
    const isNarrowed = await target.write((transaction) =>
      narrowProject(transaction, entry.project, visibility, clock.now()),
    );
    if (isNarrowed) omit(report, "restricted", `${entry.project} is now ${visibility}`);
  }

  /** Returns the entry with the repository that gets it, or null if it does not come back. */
  async #place<Entry extends RepositoryEntry | ManifestEntry | TagEntry>(
    entry: Entry,
    madeMs: number,
  ): Promise<Entry | null> {
    const { deletions, report } = this.#deps;
    if (deletions.covers(entry, madeMs)) {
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
    return placed && deletions.covers(placed, madeMs) ? null : placed;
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
    { mayWait }: { readonly mayWait: boolean },
  ): Promise<void> {
    const { blobs, report } = this.#deps;
    open.waiting.delete(entry.digest);
    const placed = await this.#place(entry, entry.pushedMs);
    const item = placed && (await loadItem(blobs, placed));
    if (placed && !item) omit(report, "manifest-missing", nameOf(entry));
    if (item) {
      const needed = [...item.outline.children, ...(entry.copyOf ? [entry.copyOf.original] : [])];
      if (mayWait && needed.length > 0) {
        open.waiting.set(entry.digest, entry);
        return;
      }
      for (const digest of needed) {
        const earlier = open.waiting.get(digest);
        if (earlier) await this.#addManifest(open, earlier, { mayWait: false });
      }
      const own = open.tags.get(entry.digest) ?? [];
      const tags = await Promise.all(own.map((tag) => this.#place(tag, tag.tagVersion)));
      await this.#batches.add(
        item,
        tags.filter((tag) => tag !== null),
      );
    }
    if (item || !placed) open.tags.delete(entry.digest);
    this.#deps.onProgress(++this.#manifestsDone, this.#manifestsTotal);
  }

  async #closeRepository(open: OpenRepository): Promise<void> {
    for (const entry of open.waiting.values())
      await this.#addManifest(open, entry, { mayWait: false });
    for (const tag of [...open.tags.values()].flat()) await this.#omitTag(tag);
  }

  async #omitTag(entry: TagEntry): Promise<void> {
    if (await this.#place(entry, entry.tagVersion))
      omit(this.#deps.report, "manifest-missing", nameOf(entry));
  }

  async #noteDeletion({ of, deletedMs }: DeletionEntry): Promise<void> {
    if (this.#number > 0 || of.type === "blob") return;
    const isContainer = of.type === "project" || of.type === "repository";
    // The reader cannot match a deletion in a renamed project with the entry under the old name.
    if (isContainer || of.repository.includes(displacedInfix))
      this.#deps.deletions.add(of, deletedMs);
    if (!isContainer && this.#deleted.push(of) >= entriesTogether) await this.#reportDeleted();
  }

  /** A rebuild only adds, so it names what older metadata has too much. */
  async #reportDeleted(): Promise<void> {
    const page = this.#deleted.splice(0);
    const keys = page.map((of) => (of.type === "tag" ? tagRecords.key(of) : manifestLinks.key(of)));
    const values = await this.#deps.target.read((reader) => reader.getMany(keys));
    for (const [index, of] of page.entries()) {
      if (values[index]) omit(this.#deps.report, "not-deleted", nameOf(of));
    }
  }
}

function nameOf(of: Extract<Subject, { repository: RepositoryName }>): string {
  if (of.type === "repository") return of.repository;
  return of.type === "tag" ? `${of.repository}:${of.tag}` : `${of.repository}@${of.digest}`;
}
