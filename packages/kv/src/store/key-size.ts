// The limit on the size of a written key. Release 0.1.0 had none, so longer keys may be stored.
// They can still be read, locked, deleted and restored from a backup.

import { restoreSource, writtenKeyBytesMax } from "../core/index.ts";
import type { Context } from "../proto/kvrpcpb.ts";

/** Returns why the key cannot be written, or null if it can. */
export function keySizeError({ length }: Uint8Array, context: Context | null): string | null {
  if (length <= writtenKeyBytesMax || context?.requestSource === restoreSource) return null;
  return `KeyTooLarge: the key has ${length} bytes; the limit is ${writtenKeyBytesMax}`;
}
