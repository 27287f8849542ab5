// Reads an eStargz layer as a snapshotter does: from its footer, and one gzip member at a time.

import assert from "node:assert/strict";
import { gunzipSync, inflateRawSync } from "node:zlib";
import { computeDigest, type Digest } from "../../model/index.ts";
import type { TocEntry } from "../toc-entry.ts";

export interface ListedEntry extends Omit<TocEntry, "type"> {
  readonly type: TocEntry["type"] | "chunk";
  readonly offset?: number;
  readonly chunkOffset?: number;
  readonly chunkSize?: number;
  readonly chunkDigest?: string;
  readonly digest?: string;
}

export interface Estargz {
  readonly tocDigest: Digest;
  readonly entries: readonly ListedEntry[];
  /** The verified content of each regular file. */
  readonly contents: ReadonlyMap<string, Buffer>;
}

const gzipHeaderBytes = 10;

export function readEstargz(blob: Buffer): Estargz {
  const footer = blob.subarray(-51);
  assert.equal(gunzipSync(footer).length, 0);
  assert.match(footer.toString("latin1", 16, 38), /^[0-9a-f]{16}STARGZ$/);
  const memberAt = (offset = 0): Buffer => {
    assert.equal(blob.readUInt16BE(offset), 0x1f8b);
    return inflateRawSync(blob.subarray(offset + gzipHeaderBytes));
  };
  const archive = memberAt(Number.parseInt(footer.toString("latin1", 16, 32), 16));
  assert.equal(archive.toString("latin1", 0, 18), "stargz.index.json\0");
  const json = archive.subarray(
    512,
    512 + Number.parseInt(archive.toString("latin1", 124, 135), 8),
  );
  const entries: ListedEntry[] = JSON.parse(json.toString()).entries;
  const contents = new Map<string, Buffer>();
  for (const { name, type, size = 0, digest } of entries) {
    if (type !== "reg") continue;
    const content = Buffer.alloc(size);
    for (const chunk of size === 0 ? [] : entries.filter((entry) => entry.name === name)) {
      const { chunkOffset = 0, chunkSize = size - chunkOffset } = chunk;
      const bytes = memberAt(chunk.offset).subarray(0, chunkSize);
      assert.equal(computeDigest(bytes), chunk.chunkDigest);
      content.set(bytes, chunkOffset);
    }
    if (size > 0) assert.equal(computeDigest(content), digest);
    contents.set(name, content);
  }
  return { tocDigest: computeDigest(json), entries, contents };
}
