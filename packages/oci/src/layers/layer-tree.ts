// Follows the tree that a layer's entries build. A runtime applies them in order, while the
// snapshotter looks them up by name, so this file finds the cases in which the two would differ.

import { err, ok, type Result } from "@sampan/env";
import { type Directories, PathSummary } from "./directories.ts";
import { LayerError } from "./layer-error.ts";
import { PathTable } from "./path-table.ts";
import { landmarks, type TocEntry, whiteoutPrefix } from "./toc-entry.ts";
import type { TocSpan } from "./toc-file.ts";

/** `linked` is a file that a hard link names. */
const kinds = { absent: 0, implied: 1, directory: 2, file: 3, linked: 4, whiteout: 5 } as const;
const fields = ["kind", "inode", "xattrs", "tocStart", "tocEnd"] as const;

const opaqueWhiteout = ".wh..wh..opq";
/** The snapshotter hides these names in the root, or shows its own content there. */
const reservedPaths = [...landmarks, ".stargz-snapshotter"];

export class LayerTree {
  readonly #paths: PathTable<(typeof fields)[number]>;
  readonly #implied = new PathSummary();
  readonly #special = new PathSummary();
  readonly #entriesMax: number;
  #entries = 0;
  /** A directory is never replaced, so the last one that was checked stays valid. */
  #lastParent = "";

  constructor(entriesMax: number) {
    this.#entriesMax = entriesMax;
    this.#paths = new PathTable(fields, entriesMax);
  }

  get directories(): Directories {
    return { implied: this.#implied.toArray(), special: this.#special.toArray() };
  }

  /**
   * Adds an entry that is at `span` in the TOC. Returns the span to remove from the TOC, because a
   * runtime ignores or replaces that entry, or else what is wrong with this one.
   */
  add(entry: TocEntry, span: TocSpan): Result<TocSpan | null, string> {
    this.#count();
    const named = cleanPath(entry.name);
    if (named === null) return err("has .. in its path");
    // containerd ignores an entry for the root.
    if (named === "") return ok(span);
    if (landmarks.includes(named) && entry.type === "reg" && entry.size === 1) {
      // The layer is eStargz already. The snapshotter hides its landmark, but not a lower file of that name.
      this.#implied.add(named);
      return ok(span);
    }
    const parent = parentOf(named);
    const base = named.slice(named.lastIndexOf("/") + 1);
    const isWhiteout = base.startsWith(whiteoutPrefix);
    // A whiteout is recorded under the path that it removes.
    const name = isWhiteout && base !== opaqueWhiteout ? base.slice(whiteoutPrefix.length) : base;
    const path = `${named.slice(0, -base.length)}${name}`;
    const isInvalid = base !== opaqueWhiteout && /^(?:\.{0,2}$|\.wh\.)/.test(name);
    if (isInvalid || reservedPaths.includes(path)) return err("has a reserved name");
    const wrongParent = this.#addParents(parent);
    if (wrongParent !== null) return err(wrongParent);

    const kind = isWhiteout ? kinds.whiteout : entry.type === "dir" ? kinds.directory : kinds.file;
    const paths = this.#paths;
    const inode = paths.checksum(inodeAttributes(entry));
    const xattrs = entry.xattrs === undefined ? 0 : paths.checksum(JSON.stringify(entry.xattrs));
    if (entry.type === "hardlink") {
      const target = paths.find(cleanPath(entry.linkName ?? "") ?? "");
      const targetKind = paths.get(target, "kind");
      if (targetKind !== kinds.file && targetKind !== kinds.linked) {
        return err("is a hard link to something other than an earlier file of the layer");
      }
      // A runtime applies the link's header to the shared inode.
      const hasOwnXattrs = xattrs !== 0 && xattrs !== paths.get(target, "xattrs");
      if (inode !== paths.get(target, "inode") || hasOwnXattrs) {
        return err("is a hard link with other attributes than its target");
      }
      paths.set(target, "kind", kinds.linked);
    }

    const row = paths.add(path);
    const before = paths.get(row, "kind");
    if (!canReplace(before, kind)) return err("conflicts with an earlier entry of the same name");
    if (before === kinds.directory && ![0, xattrs].includes(paths.get(row, "xattrs"))) {
      return err("adds to the extended attributes of an earlier entry");
    }
    const replaced = { start: paths.get(row, "tocStart"), end: paths.get(row, "tocEnd") };
    paths.set(row, "kind", kind);
    paths.set(row, "inode", inode);
    paths.set(row, "xattrs", xattrs);
    paths.set(row, "tocStart", span.start);
    paths.set(row, "tocEnd", span.end);
    if (before === kinds.implied) this.#implied.delete(path);
    const isUsual = entry.mode === 0o755 && entry.uid === 0 && entry.gid === 0 && xattrs === 0;
    if (kind === kinds.directory && !isUsual) this.#special.add(path);
    return ok(replaced.end === 0 ? null : replaced);
  }

  /**
   * A runtime skips a global PAX header, but only after it has made room for a file of that name.
   * Returns true if that changes nothing.
   */
  skipsGlobalHeader(name: string): boolean {
    this.#count();
    const path = cleanPath(name);
    return path !== null && /^[\w@][\w.@-]*$/.test(path) && this.#paths.find(path) === 0;
  }

  /** Adds the missing directories of a path, or returns why it cannot have content. */
  #addParents(parent: string): string | null {
    if (parent === this.#lastParent) return null;
    for (let path = parent; path !== ""; path = parentOf(path)) {
      const kind = this.#paths.get(this.#paths.find(path), "kind");
      if (kind === kinds.directory || kind === kinds.implied) break;
      if (kind !== kinds.absent) return "is below a link or another entry that is not a directory";
      if (
        reservedPaths.includes(path) ||
        path.startsWith(whiteoutPrefix, path.lastIndexOf("/") + 1)
      ) {
        return "is below a reserved name";
      }
      this.#count();
      this.#paths.set(this.#paths.add(path), "kind", kinds.implied);
      this.#implied.add(path);
    }
    this.#lastParent = parent;
    return null;
  }

  #count(): void {
    this.#entries += 1;
    if (this.#entries > this.#entriesMax) {
      throw new LayerError(`the layer has more than ${this.#entriesMax} files`);
    }
  }
}

/** Returns true if the tree is the same as if the earlier entry were not in the layer. */
function canReplace(before: number, kind: number): boolean {
  if (before === kinds.implied || before === kinds.directory) return kind === kinds.directory;
  if (before === kinds.file) return kind !== kinds.whiteout;
  if (before === kinds.whiteout) return kind !== kinds.directory;
  return before === kinds.absent;
}

/** Covers what a hard link's header overwrites. Setting the owner also clears the capabilities. */
function inodeAttributes({ mode, uid, gid, modtime, xattrs }: TocEntry): string {
  return `${mode} ${uid} ${gid} ${modtime} ${xattrs?.["security.capability"]}`;
}

/** Returns the path relative to the root, or null if it has `..`, on which runtimes disagree. */
function cleanPath(name: string): string | null {
  const parts = name.split("/").filter((part) => part !== "" && part !== ".");
  return parts.includes("..") ? null : parts.join("/");
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf("/"), 0));
}
