// The set of paths that a layer changes.
//
// A layer is indexed without knowing the layers below it, and any of its entries may replace one of
// their package files. So the index covers every entry, as a sorted list of 48-bit hashes in
// base64: 8 characters for each path. With 100,000 entries above 1,000 package files, the chance
// that a collision hides one of those files is about 1 in 200,000.

import { ScanError } from "../model.ts";

/** A multiple of 3, so that each hash has its own characters in base64. */
export const hashBytes = 6;
/** Counts the parent directories that have no entry of their own, too. */
const changesMax = 4 * 1024 * 1024;

/** The values seed the hash, so they are part of the stored format. */
const kinds = { replaced: 1, directory: 2, opaque: 3, owned: 4 } as const;

export class PathChangesBuilder {
  #hashes = new Float64Array(1024);
  #count = 0;
  /** The last directory that was added, with a trailing slash. */
  #directory = "";

  /** Records a whiteout or an entry other than a directory. Both hide the path and all below it. */
  replace(path: string): void {
    this.addDirectory(parentOf(path));
    this.#add(hash(kinds.replaced, path, path.length));
  }

  /** Records a directory and its parents. A directory hides only a file with the same path. */
  addDirectory(path: string): void {
    const directory = `${path}/`;
    if (path === "" || this.#directory.startsWith(directory)) return;
    for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1)) {
      if (this.#directory.startsWith(directory.slice(0, end + 1))) break;
      this.#add(hash(kinds.directory, path, end));
    }
    this.#directory = directory;
  }

  /** Records an opaque directory, which hides everything below it. */
  makeOpaque(path: string): void {
    this.addDirectory(path);
    this.#add(hash(kinds.opaque, path, path.length));
  }

  encode(): string {
    const bytes = Buffer.alloc(this.#count * hashBytes);
    let length = 0;
    let previous = -1;
    for (const value of this.#hashes.subarray(0, this.#count).sort()) {
      if (value !== previous) length = bytes.writeUIntBE(value, length, hashBytes);
      previous = value;
    }
    return bytes.toString("base64", 0, length);
  }

  #add(value: number): void {
    if (this.#count === changesMax) {
      throw new ScanError(`the layer has more than ${changesMax} files and directories`);
    }
    if (this.#count === this.#hashes.length) {
      const larger = new Float64Array(2 * this.#count);
      larger.set(this.#hashes);
      this.#hashes = larger;
    }
    this.#hashes[this.#count] = value;
    this.#count += 1;
  }
}

export class PathChanges {
  readonly #bytes: Buffer;

  constructor(encoded: string) {
    this.#bytes = Buffer.from(encoded, "base64");
  }

  /** Returns true if the layer replaces or deletes this file of a lower layer. */
  hides(path: string): boolean {
    if (this.#has(kinds.opaque, path, 0)) return true;
    for (let end = path.indexOf("/"); end !== -1; end = path.indexOf("/", end + 1)) {
      if (this.#has(kinds.replaced, path, end)) return true;
      // A layer that does not have a directory changes nothing below it.
      if (!this.#has(kinds.directory, path, end)) return false;
      if (this.#has(kinds.opaque, path, end)) return true;
    }
    const end = path.length;
    return this.#has(kinds.replaced, path, end) || this.#has(kinds.directory, path, end);
  }

  #has(kind: number, path: string, end: number): boolean {
    const wanted = hash(kind, path, end);
    let low = 0;
    let high = this.#bytes.length / hashBytes;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const value = this.#bytes.readUIntBE(middle * hashBytes, hashBytes);
      if (value === wanted) return true;
      if (value < wanted) low = middle + 1;
      else high = middle;
    }
    return false;
  }
}

export function ownedPathHash(path: string): number {
  return hash(kinds.owned, path, path.length);
}

export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

/** Hashes the first `end` characters with cyrb53 (public domain), shortened to 48 bits. */
function hash(seed: number, text: string, end: number): number {
  let low = 0xdeadbeef ^ Math.imul(seed, 0x9e3779b9);
  let high = 0x41c6ce57 ^ Math.imul(seed, 0x85ebca6b);
  for (let index = 0; index < end; index++) {
    const code = text.charCodeAt(index);
    low = Math.imul(low ^ code, 2654435761);
    high = Math.imul(high ^ code, 1597334677);
  }
  low = Math.imul(low ^ (low >>> 16), 2246822507) ^ Math.imul(high ^ (high >>> 13), 3266489909);
  high = Math.imul(high ^ (high >>> 16), 2246822507) ^ Math.imul(low ^ (low >>> 13), 3266489909);
  return (high & 0xffff) * 2 ** 32 + (low >>> 0);
}
