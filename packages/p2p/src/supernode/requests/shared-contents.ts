// An in-memory LRU cache of manifests and inline blobs, each read once from its registry. Callers
// must authorize the client first.

import { ownBytes, type Result } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Refusal } from "../../source/source.ts";

interface ContentName {
  readonly registry: string;
  readonly digest: string;
}

export class SharedContents {
  readonly #cache: BoundedCache<string, Uint8Array>;
  readonly #reads = new SingleFlight<string, Result<Uint8Array, Refusal>>();

  /** Above `bytesMax`, the least recently used entries are evicted. */
  constructor(options: { readonly bytesMax: number }) {
    this.#cache = new BoundedCache({ max: options.bytesMax, sizeOf: (content) => content.length });
  }

  has(name: ContentName): boolean {
    return this.#cache.has(keyOf(name));
  }

  /**
   * Returns cached content or calls `read`, which uses the client's credential. The key includes
   * the registry, because content from one is no proof that another has it.
   */
  async get(
    name: ContentName,
    read: () => Promise<Result<Uint8Array, Refusal>>,
  ): Promise<Result<Uint8Array, Refusal>> {
    const key = keyOf(name);
    const cached = this.#cache.get(key);
    if (cached !== undefined) return { ok: true, value: cached };
    const shared = await this.#reads.run(key, read);
    // The shared read may have used another client's revoked credential, so retry with this one.
    const content = shared.ok ? shared : await read();
    if (content.ok) this.#cache.set(key, ownBytes(content.value));
    return content;
  }
}

function keyOf({ digest, registry }: ContentName): string {
  return `${registry.toLowerCase()} ${digest}`;
}
