// The identity of a peer in its group.

/** Starts at 1 and is never reused for another peer. */
export type PeerId = number;

/** The peer ID that means "none". */
export const noPeer: PeerId = 0;
