// Hashes a layer while it is indexed. An index is stored by digest, so one made from wrong bytes would
// hide packages even after the layer is repaired.

import { createDigester, type Digest, digestAlgorithm } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";

export interface VerifiedLayer {
  open(): AsyncIterable<Uint8Array>;
  /** Throws `ScanError` if the bytes are wrong. Reads the layer if no reader has reached its end. */
  finish(signal: AbortSignal): Promise<void>;
}

export function verifyLayer(
  { digest, bytes }: { readonly digest: Digest; readonly bytes: number },
  read: () => AsyncIterable<Uint8Array>,
): VerifiedLayer {
  let actual: Digest | null = bytes === 0 ? digest : null;

  async function* hashed(): AsyncGenerator<Uint8Array> {
    const digester = createDigester(digestAlgorithm(digest));
    let left = bytes;
    for await (const chunk of read()) {
      if (left > 0) digester.update(chunk);
      left -= chunk.length;
      if (left === 0) actual ??= digester.finish();
      yield chunk;
    }
  }

  return {
    open: () => (actual === null ? hashed() : read()),
    async finish(signal) {
      if (actual === null) for await (const _ of hashed()) signal.throwIfAborted();
      if (actual !== digest) throw new ScanError("its data is missing or damaged");
    },
  };
}
