// The period and the size of a recycle bin.

/** What decides the period. With `upgrade` and `gc_grace`, the bin is off until it is turned on. */
export type TrashPeriodSource =
  | "proxy_cache"
  | "project"
  | "system"
  | "server"
  | "upgrade"
  | "gc_grace"
  | "default";

export interface ApiTrashStatus {
  /** The period that applies to new deletions, such as `7d`, or `off`. */
  readonly retention: string;
  /** 0 if the bin is off. */
  readonly retention_seconds: number;
  readonly retention_source: TrashPeriodSource;
  readonly entries: number;
  /** The bytes that the entries refer to. A shared layer counts once. */
  readonly size: number;
  /** The bytes that nothing else uses, which purging every entry would free. */
  readonly reclaimable_size: number;
}
