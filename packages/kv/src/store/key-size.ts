// The limit on the size of a written key. Reads and deletes are not checked, so that a longer key
// that is already stored can be read and removed.

/** Matches TiKV's storage.max-key-size. */
export const keyBytesMax = 8 * 1024;

/** Returns why the key cannot be written, or null if it can. */
export function keySizeError({ length }: Uint8Array): string | null {
  if (length <= keyBytesMax) return null;
  return `KeyTooLarge: the key has ${length} bytes; the limit is ${keyBytesMax}`;
}
