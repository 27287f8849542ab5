// The period and the size of a recycle bin.
//
//   GET /system/trash/status               ApiTrashStatus of all projects, including deleted ones
//   GET /projects/{project}/trash/status   ApiTrashStatus
//   GET /projects/{project}/trash/period   ApiTrashPeriod, without the cost of counting

/** The response to `GET /projects/{project}` has the project's `retention` in this header. */
export const trashRetentionHeader = "x-trash-retention";

/** What decides the period. With `upgrade` and `gc_grace`, the bin is off until it is turned on. */
export type TrashPeriodSource =
  | "proxy_cache"
  | "project"
  | "system"
  | "server"
  | "upgrade"
  | "gc_grace"
  | "default";

export interface ApiTrashPeriod {
  /** The period that applies to new deletions, such as `7d`, or `off`. */
  readonly retention: string;
  /** 0 if the bin is off. */
  readonly retention_seconds: number;
  readonly retention_source: TrashPeriodSource;
  /** The period of a project that has none of its own. */
  readonly system_retention: string;
}

export interface ApiTrashStatus extends ApiTrashPeriod {
  readonly entries: number;
  /** The bytes that the entries refer to. A shared layer counts once. */
  readonly size: number;
  /** The bytes that nothing else uses, which purging every entry would free. */
  readonly reclaimable_size: number;
  /** False while a large bin is counted for the first time. The numbers are then lower bounds. */
  readonly complete: boolean;
}
