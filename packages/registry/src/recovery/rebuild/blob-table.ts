// The locations of the journal's blobs, packed outside the heap in about 120 bytes each. A blob gets a
// record only when a manifest needs it, so garbage collection never sees the others.

import { createHash } from "node:crypto";
import type { Digest } from "@sampan/oci/model";
import {
  type BlobLocation,
  type BlobStore,
  parseBlobLocation,
  type Read,
  streamBlobBody,
} from "../../base/index.ts";
import { findLocations } from "../../content/index.ts";
import type { BlobEntry } from "../journal/entries.core.ts";

const pageLines = 32;
const listedTogether = 1_000;

interface Stored {
  readonly bytes: number;
  readonly locations: readonly BlobLocation[];
}

export class BlobTable {
  /** Each line is a digest, its size and its locations. */
  readonly #pages: { readonly first: string; readonly lines: Buffer }[] = [];
  #open: BlobEntry[] = [];
  readonly #hashed = new Map<string, Stored>();

  /** The entries must arrive in the order of their digests. */
  add(entry: BlobEntry): void {
    if (this.#open.push(entry) === pageLines) this.#closePage();
  }

  find(digest: Digest): Stored {
    const hashed = this.#hashed.get(digest);
    this.#closePage();
    let low = 0;
    for (let high = this.#pages.length; high - low > 1;) {
      const middle = (low + high) >> 1;
      if ((this.#pages[middle]?.first ?? "") <= digest) low = middle;
      else high = middle;
    }
    const lines = this.#pages[low]?.lines;
    const start = lines?.indexOf(digest) ?? -1;
    if (lines === undefined || start < 0) return hashed ?? { bytes: 0, locations: [] };
    const line = lines.toString("latin1", start + digest.length + 1, lines.indexOf("\n", start));
    const locations = [...locationsIn(line), ...(hashed?.locations ?? [])];
    return { bytes: Number.parseInt(line, 10), locations };
  }

  /**
   * Computes the digests of the stored objects that neither the table nor a record names. Otherwise a
   * torn file that listed a base layer would lose every image that is built on it.
   */
  async hashUnnamed(blobs: BlobStore, read: Read, signal: AbortSignal): Promise<void> {
    this.#closePage();
    const named = new Set(this.#pages.flatMap(({ lines }) => locationsIn(lines.toString())));
    let page = await blobs.list(null, listedTogether);
    for (; page.length > 0; page = await blobs.list(page.at(-1) ?? null, listedTogether)) {
      const unnamed = page.filter((location) => !named.has(location));
      const owners = await read((reader) => findLocations(reader, unnamed));
      for (const location of unnamed.filter((_, index) => owners[index] === null)) {
        const stat = await blobs.stat(location);
        if (stat === null) continue;
        const hash = createHash("sha256");
        for await (const chunk of streamBlobBody(
          blobs.body(location, { start: 0, end: stat.bytes }),
        )) {
          signal.throwIfAborted();
          hash.update(chunk);
        }
        this.#hashed.set(`sha256:${hash.digest("hex")}`, {
          bytes: stat.bytes,
          locations: [location],
        });
      }
    }
  }

  #closePage(): void {
    const [first] = this.#open;
    if (first === undefined) return;
    const lines = this.#open.map(
      ({ digest, bytes, location, otherLocations = [] }) =>
        `${[digest, bytes, location, ...otherLocations].join(" ")}\n`,
    );
    this.#pages.push({ first: first.digest, lines: Buffer.from(lines.join("")) });
    this.#open = [];
  }
}

function locationsIn(text: string): BlobLocation[] {
  return text.split(/\s/).flatMap((word) => parseBlobLocation(word) ?? []);
}
