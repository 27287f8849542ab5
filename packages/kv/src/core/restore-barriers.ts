// The GC barriers of BR's log restore.

/** BR leaves its barriers behind when it fails, so that it can resume. They expire after this long. */
export const logRestoreHoldMs = 7 * 86_400_000;

export const logRestoreBarriers = {
  /** It stands from the first `Apply` to `ClearFiles`. */
  files: "br-restore-point",
  /** It stands while `gc.ratio-threshold` is negative. BR ignores a failure to set that. */
  setting: "br-gc-ratio-threshold",
} as const;

export function isLogRestoreBarrier(id: string): boolean {
  return id === logRestoreBarriers.files || id === logRestoreBarriers.setting;
}

/** This etcd key has the timestamp of the last log restore in which BR sent the stores no log. */
export const emptyLogRestoreKey = "/sampan/log-restore-result/empty";
