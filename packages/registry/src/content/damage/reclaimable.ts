// Data that a feature can give up when the disk is nearly full, before any entry of a recycle bin.

export interface Reclaimable {
  /** The most that the removal frees. */
  readonly bytes: number;
  /** Deletes the data, or queues it as urgent garbage. Returns false if it has to stay. */
  remove(): Promise<boolean>;
}

/** Lists the least valuable data first. Listing removes nothing. */
export type ListReclaimable = (signal: AbortSignal) => AsyncIterable<Reclaimable>;
