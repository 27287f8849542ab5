// The size limits of a feed.

const mebibyte = 1024 * 1024;

// If a feed exceeds one of these, the update fails.

/** The bytes downloaded for one update. The largest archive, Chainguard's, has about 1.2 GB. */
export const downloadBytesMax = 4096 * mebibyte;
/** The uncompressed bytes of all records of one ecosystem. */
export const expandedBytesMax = 64 * 1024 * mebibyte;
/** The converted records of one update. */
export const convertedBytesMax = 8192 * mebibyte;
/** The records of one ecosystem. The largest, Chainguard, has about 1.4 million. */
export const recordsMax = 20_000_000;
/** The part of `modified_id.csv` that is read. */
export const listBytesMax = 128 * mebibyte;

// If a record exceeds one of these, it is skipped and counted.

export const recordBytesMax = 32 * mebibyte;
/** One stored value: the advisory's description, or its entries for one package. */
export const valueBytesMax = mebibyte;
/** All lookup keys, releases and aliases of one record, in total. */
export const namesBytesMax = mebibyte / 2;
/** One lookup key or alias. */
export const nameBytesMax = 1_024;
