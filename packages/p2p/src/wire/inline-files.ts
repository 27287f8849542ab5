// The size of a small file. `dfget` needs it too, and must not load the codecs of the messages.

/** A supernode sends a file of up to this size in its response. A larger file always has a swarm. */
export const inlineFileBytesMax = 256 * 1024;
