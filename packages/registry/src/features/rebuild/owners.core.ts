// Decides which project gets an entry of the journal. After lost commits, two projects can have had one
// name, and their creation times tell them apart. The one that does not have the name now is displaced:
// its images go to a new project, so that the members of the other cannot read them.

import { type ProjectName, projectOf } from "../../core/project-name.ts";
import type { Visibility } from "../../schema/project-visibility.ts";
import type { JournalEntry, ProjectEntry, Subject } from "../journal/entries.core.ts";

/** The creation time of a project whose entry was in a lost file. */
export const unknownMs = 0;

export function projectIn(subject: Subject): ProjectName | null {
  if (subject.type === "blob") return null;
  return subject.type === "project" ? subject.project : projectOf(subject.repository);
}

export const displacedInfix = "-lost-";

function displacedName(name: ProjectName, createdMs: number): ProjectName {
  return `${name}${displacedInfix}${Math.floor(createdMs).toString(36)}` as ProjectName;
}

export class Owners {
  /** Each name's entries, by branch. */
  readonly #entries = new Map<ProjectName, ProjectEntry[]>();
  readonly #stored = new Map<ProjectName, number>();
  readonly #displaced = new Map<ProjectName, number[]>();

  addEntry(entry: ProjectEntry, branch: number): void {
    const entries = this.#entries.get(entry.project) ?? [];
    entries[branch] = entry;
    this.#entries.set(entry.project, entries);
  }

  addStored(name: ProjectName, createdMs: number): void {
    this.#stored.set(name, createdMs);
  }

  firstEntry(name: ProjectName): ProjectEntry | undefined {
    return this.#entries.get(name)?.find(Boolean);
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
    const project = pass === 0 ? name : displacedName(name, createdMs);
    return { type: "project", kind: "ordinary", ...entry, project, createdMs };
  }

  /** The latest branch is not enough: it may have inherited the visibility of older metadata. */
  restrictionOf({ project, createdMs }: ProjectEntry): Visibility | undefined {
    const own = this.#entries.get(project)?.filter((each) => each.createdMs === createdMs) ?? [];
    const narrowestFirst = ["private", "internal"] as const;
    return narrowestFirst.find((visibility) => own.some((each) => each.visibility === visibility));
  }

  isInPass(entry: JournalEntry, branch: number, pass: number): boolean {
    const name = projectIn(entry.type === "deletion" ? entry.of : entry);
    if (name === null) return pass === 0;
    const ownerMs = this.#ownerMs(name);
    const displaced = this.#displaced.get(name) ?? [];
    if (entry.type === "deletion") return pass <= displaced.length;
    const madeMs =
      "pushedMs" in entry ? entry.pushedMs : "createdMs" in entry ? entry.createdMs : 0;
    const known = this.#entries.get(name)?.[branch];
    const createdMs = known?.createdMs ?? (madeMs >= ownerMs ? ownerMs : unknownMs);
    if (createdMs === ownerMs) return pass === 0;
    const hasImages = entry.type === "manifest" && (known?.kind ?? "ordinary") === "ordinary";
    if (hasImages && !displaced.includes(createdMs))
      this.#displaced.set(name, [...displaced, createdMs]);
    return displaced[pass - 1] === createdMs;
  }

  #ownerMs(name: ProjectName): number {
    return this.#stored.get(name) ?? this.#entries.get(name)?.at(-1)?.createdMs ?? unknownMs;
  }
}
