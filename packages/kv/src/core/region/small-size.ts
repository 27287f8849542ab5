// The size that a leader reports for a region that is small enough to merge.

/** Both numbers are rounded up, so an empty region has 1 MiB, as in TiKV's heartbeats. */
export interface SmallSize {
  readonly mebibytes: number;
  readonly keys: number;
}
