// A source in memory.

import { Readable } from "node:stream";
import { IoError } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import type { BackupSource, Item, Origin } from "../source.ts";

export interface MemoryContents {
  readonly records?: Readonly<Record<string, string | Uint8Array>>;
  readonly files?: Readonly<Record<string, string | Uint8Array>>;
  readonly blobs?: readonly (string | Uint8Array)[];
  readonly origin?: Partial<Origin>;
}

export interface MemorySource extends BackupSource {
  readonly items: Item[];
  /** The content at each location. A test may delete or change it. */
  readonly contents: Map<string, Buffer>;
  /** The digest of each blob that was read. */
  readonly reads: string[];
  openSessions: number;
}

export function createMemorySource(given: MemoryContents = {}): MemorySource {
  const items: Item[] = [];
  const contents = new Map<string, Buffer>();
  for (const [key, value] of Object.entries(given.records ?? {})) {
    items.push({ type: "record", key: Buffer.from(key), value: Buffer.from(value) });
  }
  for (const [path, content] of Object.entries(given.files ?? {})) {
    items.push({ type: "file", path, content: Buffer.from(content) });
  }
  for (const blob of given.blobs ?? []) {
    const content = Buffer.from(blob);
    const location = `location-${contents.size}`;
    contents.set(location, content);
    items.push({ type: "blob", digest: computeDigest(content), bytes: content.length, location });
  }
  const origin: Origin = {
    kind: "registry",
    installation: "test",
    version: "0.1.0",
    recordFormat: 1,
    timestamp: "1",
    timeMs: Date.UTC(2026, 0, 2, 3, 4, 5),
    ...given.origin,
  };
  const source: MemorySource = {
    items,
    contents,
    reads: [],
    openSessions: 0,
    async open() {
      const snapshot = [...items];
      let isOpen = true;
      source.openSessions += 1;
      return {
        origin,
        items: () => Readable.from([snapshot]),
        async readBlob({ digest, location }) {
          source.reads.push(digest);
          const content = contents.get(location);
          if (content === undefined) throw new IoError("not-found", `no blob at ${location}`);
          return Readable.from([content.subarray(0, 2), content.subarray(2)]);
        },
        async close() {
          if (isOpen) source.openSessions -= 1;
          isOpen = false;
        },
      };
    },
  };
  return source;
}
