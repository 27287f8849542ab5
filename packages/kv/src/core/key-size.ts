// The limit on the size of a written key, which stores and clients share.

/** Matches TiKV's storage.max-key-size. With API V2, it includes the keyspace's prefix. */
export const writtenKeyBytesMax = 8 * 1024;
