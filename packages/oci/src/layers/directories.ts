// Finds layers whose directories the snapshotter would give other owners or modes than containerd.
//
// A layer may contain `tmp/a` without an entry for `tmp`. containerd then copies the attributes of
// `tmp` from the layers below, while the snapshotter always uses root and 0755. A layer is converted
// once for all images, so its conversion records what the comparison with other layers needs.

/** In both lists, a path that is empty or ends in a slash stands for everything below it. */
export interface Directories {
  /** Directories that have content in the layer, but no entry, and the layer's own landmarks. */
  readonly implied: readonly string[];
  /** Directories whose entry has another owner than root, a mode other than 0755, or attributes. */
  readonly special: readonly string[];
}

/** Any directory may be special in a layer that was not read. */
export const everyDirectory = "";

/** Returns a directory that may be in both lists, or null. */
export function findOverlap(implied: readonly string[], special: Iterable<string>): string | null {
  for (const path of special) {
    const found = implied.find((other) => covers(path, other) || covers(other, path));
    if (found !== undefined) return found.length > path.length ? found : path;
  }
  return null;
}

function covers(pattern: string, path: string): boolean {
  return pattern === "" || pattern.endsWith("/") ? path.startsWith(pattern) : pattern === path;
}

const summaryBytesMax = 4096;
const depthMax = 16;

/** A set of paths. When it is full, it replaces the deepest ones with "everything below" a parent. */
export class PathSummary {
  readonly #paths = new Set<string>();
  #depth = depthMax;
  #bytes = 0;

  add(path: string): void {
    this.#insert(path);
    while (this.#bytes > summaryBytesMax) {
      const paths = this.toArray();
      this.#paths.clear();
      this.#bytes = 0;
      this.#depth -= 1;
      for (const each of paths) this.#insert(each);
    }
  }

  /** Has no effect on a path that a parent stands for. */
  delete(path: string): void {
    if (this.#paths.delete(path)) this.#bytes -= jsonBytes(path);
  }

  toArray(): string[] {
    return [...this.#paths];
  }

  #insert(path: string): void {
    const parts = path.split("/", this.#depth + 1);
    const entry = parts.length > this.#depth ? parts.with(-1, "").join("/") : path;
    if (this.#paths.has(entry)) return;
    this.#paths.add(entry);
    this.#bytes += jsonBytes(entry);
  }
}

function jsonBytes(path: string): number {
  return Buffer.byteLength(JSON.stringify(path)) + 1;
}
