// What a store and PD tell each other about the time.

export interface TimeVote {
  readonly wallMs: number;
  /** The store's time without the leaps that it has seen and still doubts. */
  readonly earliestMs: number;
}

export interface TimeReport {
  /** Unix time. */
  readonly nowMs: number;
  /** False if it comes from PD's clock alone. */
  readonly isAgreed: boolean;
  /** The time without the leaps that PD or any store doubts, or 0 if PD cannot tell. */
  readonly earliestMs: number;
}
