// A destination in memory, which can fail on demand.

import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { Destination } from "../destinations/destination.ts";

export interface MemoryDestination extends Destination {
  readonly files: Map<string, Buffer>;
  /** It is called before each change takes effect, and may throw or delay it. */
  beforeChange: (operation: "write" | "remove" | "sync", path: string) => void | Promise<void>;
}

export function createMemoryDestination(files = new Map<string, Buffer>()): MemoryDestination {
  const destination: MemoryDestination = {
    name: "memory",
    files,
    beforeChange: () => undefined,
    async write(path, content) {
      const bytes = content instanceof Uint8Array ? content : await buffer(content.stream);
      await destination.beforeChange("write", path);
      files.set(path, Buffer.from(bytes));
    },
    async read(path) {
      const bytes = files.get(path);
      return bytes === undefined ? null : Readable.from([bytes]);
    },
    size: async (path) => files.get(path)?.length ?? null,
    async *list(folder) {
      yield* [...files.keys()].filter((path) => path.startsWith(folder));
    },
    async remove(path) {
      await destination.beforeChange("remove", path);
      files.delete(path);
    },
    sync: async () => await destination.beforeChange("sync", ""),
    removePartialWrites: async () => undefined,
    close: () => undefined,
  };
  return destination;
}
