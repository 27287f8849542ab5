// hot path
// An ordered set of keys, as latin1 strings. Those compare like their bytes, without a native call.

/** Sorts after every latin1 string. */
export const afterAllNames = "\u0100";
export const leafNamesMax = 256;

export function nameOf(key: Uint8Array): string {
  const bytes = Buffer.isBuffer(key) ? key : Buffer.from(key.buffer, key.byteOffset, key.length);
  return bytes.toString("latin1");
}

export function keyOf(name: string): Buffer {
  return Buffer.from(name, "latin1");
}

export class SortedNames {
  /** No leaf is empty. */
  readonly #leaves: string[][] = [];

  get isEmpty(): boolean {
    return this.#leaves.length === 0;
  }

  /** The names in order, in runs of neighbours. */
  get leaves(): readonly (readonly string[])[] {
    return this.#leaves;
  }

  has(name: string): boolean {
    const leaf = this.#leaves[this.#leafOf(name)];
    return leaf !== undefined && leaf[countBelow(leaf, name)] === name;
  }

  /** Returns false if the set already has the name. */
  add(name: string): boolean {
    const index = this.#leafOf(name);
    const leaf = this.#leaves[index];
    if (leaf === undefined) {
      this.#leaves.push([name]);
      return true;
    }
    const at = countBelow(leaf, name);
    if (leaf[at] === name) return false;
    leaf.splice(at, 0, name);
    if (leaf.length > leafNamesMax)
      this.#leaves.splice(index + 1, 0, leaf.splice(leafNamesMax / 2));
    return true;
  }

  /** Returns false if the set does not have the name. */
  delete(name: string): boolean {
    const index = this.#leafOf(name);
    const leaf = this.#leaves[index];
    if (leaf === undefined) return false;
    const at = countBelow(leaf, name);
    if (leaf[at] !== name) return false;
    if (leaf.length === 1) this.#leaves.splice(index, 1);
    else leaf.splice(at, 1);
    return true;
  }

  /** Returns the first `countMax` names in [from, to). */
  list(from: string, to: string, countMax = Number.POSITIVE_INFINITY): string[] {
    const found: string[] = [];
    for (let index = this.#leafOf(from); index < this.#leaves.length; index++) {
      const leaf = this.#leaves[index] ?? [];
      for (let at = found.length === 0 ? countBelow(leaf, from) : 0; at < leaf.length; at++) {
        const name = leaf[at] ?? to;
        if (name >= to || found.length >= countMax) return found;
        found.push(name);
      }
    }
    return found;
  }

  /** Deletes the names in [from, to), and returns them. */
  deleteRange(from: string, to: string): string[] {
    const deleted: string[] = [];
    for (let index = this.#leafOf(from); index < this.#leaves.length; ) {
      const leaf = this.#leaves[index] ?? [];
      const start = countBelow(leaf, from);
      const end = countBelow(leaf, to);
      const isLast = end < leaf.length;
      deleted.push(...leaf.splice(start, end - start));
      if (isLast) break;
      if (leaf.length === 0) this.#leaves.splice(index, 1);
      else index += 1;
    }
    return deleted;
  }

  /** Returns the index of the last leaf that starts at or before the name, or 0 if there is none. */
  #leafOf(name: string): number {
    let low = 0;
    for (let high = this.#leaves.length - 1; low < high; ) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#leaves[middle]?.[0] ?? "") <= name) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function countBelow(names: readonly string[], name: string): number {
  let low = 0;
  for (let high = names.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if ((names[middle] ?? name) < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
