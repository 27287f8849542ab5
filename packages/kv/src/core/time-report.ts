// The cluster's time, as PD reports it to a store.

export interface TimeReport {
  /** Unix time. */
  readonly nowMs: number;
  /** False if it comes from PD's clock alone. */
  readonly isAgreed: boolean;
}
