// The GC barriers of BR's log restore. They never expire, because BR may resume at any time, and then
// does not repeat the deletions that it has already sent.

export const logRestoreBarriers = {
  /** It stands from the first `Apply` to `ClearFiles`. */
  files: "br-restore-point",
  /** It stands while `gc.ratio-threshold` is negative. BR ignores a failure to set that. */
  setting: "br-gc-ratio-threshold",
} as const;

export function isLogRestoreBarrier(id: string): boolean {
  return id === logRestoreBarriers.files || id === logRestoreBarriers.setting;
}
