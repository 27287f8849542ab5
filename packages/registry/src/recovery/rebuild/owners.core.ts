// Decides which project gets an entry of the journal. After lost commits, two projects can have had one
// name, and their creation times tell them apart. The one that does not have the name now is displaced:
// its images go to a new project, so that the members of the other cannot read them. A project
// that the lost commits had deleted is not displaced: older metadata only seems to have it still.

import type { ProjectName } from "../../base/index.ts";
import {
  deletionOf,
  type JournalEntry,
  madeMs,
  objectOf,
  type ProjectEntry,
  projectIn,
  type StoredEntry,
} from "../journal/entries.core.ts";

/** The creation time of a project whose entry was in a lost file. */
export const unknownMs = 0;

export const displacedInfix = "-lost-";

/** Returns the ordinary project that takes the images of one that cannot have its name. */
export function displace(entry: ProjectEntry): ProjectEntry {
  const suffix = Math.floor(entry.createdMs).toString(36);
  return {
    ...entry,
    kind: "ordinary",
    project: `${entry.project}${displacedInfix}${suffix}` as ProjectName,
  };
}

/** A proxy cache can fetch its images again, unless it keeps those that the upstream has deleted. */
export function takesImages({ kind, keepsDeleted }: ProjectEntry): boolean {
  return kind === "ordinary" || keepsDeleted === true;
}

export class Owners {
  /** Each name's entries, by branch. */
  readonly #entries = new Map<ProjectName, ProjectEntry[]>();
  /** When each branch deleted the last project of a name. */
  readonly #deletions = new Map<ProjectName, number[]>();
  readonly #stored = new Map<ProjectName, number>();
  readonly #displaced = new Map<ProjectName, number[]>();

  /** Takes a project's entry or deletion. */
  add(entry: StoredEntry, branch: number): void {
    const project = objectOf(entry);
    if (project.type !== "project") return;
    if (entry.type === "project") this.#entries.getOrInsert(entry.project, [])[branch] = entry;
    const deletedMs = entry.type === "project" ? entry.removedMs : deletionOf(entry)?.deletedMs;
    if (deletedMs !== undefined)
      this.#deletions.getOrInsert(project.project, [])[branch] = deletedMs;
  }

  addStored(name: ProjectName, createdMs: number): void {
    this.#stored.set(name, createdMs);
  }

  /** The oldest branch comes first. */
  entriesOf(name: ProjectName): ProjectEntry[] {
    return this.#entries.get(name)?.filter(Boolean) ?? [];
  }

  /** Pass 0 rebuilds the owner of each name. It finds the displaced projects for the later passes. */
  hasPass(pass: number): boolean {
    return pass === 0 || [...this.#displaced.values()].some(({ length }) => length >= pass);
  }

  /** Returns the project of this name that the pass rebuilds, under the name that it gets. */
  target(name: ProjectName, pass: number): ProjectEntry | null {
    const createdMs = pass === 0 ? this.#ownerMs(name) : this.#displaced.get(name)?.[pass - 1];
    if (createdMs === undefined) return null;
    const entry = this.#entries.get(name)?.findLast((each) => each?.createdMs === createdMs);
    const found = {
      type: "project",
      kind: "ordinary",
      ...entry,
      project: name,
      createdMs,
    } as const;
    return pass === 0 ? found : displace(found);
  }

  isInPass(entry: JournalEntry, branch: number, pass: number): boolean {
    if (entry.type === "rule") return false;
    const subject = entry.type === "deletion" ? entry.of : entry;
    const name = projectIn(subject);
    // The deletion of a label does not name its project.
    if (name === null) return pass === 0 || (entry.type === "deletion" && subject.type === "label");
    const ownerMs = this.#ownerMs(name);
    const displaced = this.#displaced.get(name) ?? [];
    if (entry.type === "deletion") return pass <= displaced.length;
    const known = this.#entries.get(name)?.[branch];
    const createdMs = known?.createdMs ?? (madeMs(entry) >= ownerMs ? ownerMs : unknownMs);
    if (createdMs === ownerMs) return pass === 0;
    const deletedMs = Math.max(0, ...(this.#deletions.get(name)?.filter(Boolean) ?? []));
    if (known && madeMs(entry) < Math.max(deletedMs, this.#endMs(name, createdMs, branch)))
      return false;
    const hasImages = entry.type === "manifest" && (known === undefined || takesImages(known));
    if (hasImages && !displaced.includes(createdMs))
      this.#displaced.set(name, [...displaced, createdMs]);
    return displaced[pass - 1] === createdMs;
  }

  /** Returns when a branch before `untilBranch` last freed the name or gave it to another project. */
  #endMs(name: ProjectName, createdMs: number, untilBranch?: number): number {
    const entries = this.#entries.get(name)?.slice(0, untilBranch) ?? [];
    const others = entries.filter((each) => each.createdMs !== createdMs).map(madeMs);
    const deletions = this.#deletions.get(name)?.slice(0, untilBranch).filter(Boolean) ?? [];
    return Math.max(0, ...others, ...deletions);
  }

  #ownerMs(name: ProjectName): number {
    // A later branch may have inherited a project that was gone, and then does not count.
    const last = this.#entries
      .get(name)
      ?.findLast(
        (each, branch) => each && madeMs(each) >= this.#endMs(name, each.createdMs, branch),
      );
    return this.#stored.get(name) ?? last?.createdMs ?? unknownMs;
  }
}
