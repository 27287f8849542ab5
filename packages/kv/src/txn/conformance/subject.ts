// The store that the conformance suite tests.

import type { Store } from "../txn.ts";

export interface StoreSubject {
  readonly store: Store;
  /** Advances the store's clock by `ms`. */
  pass(ms: number): Promise<void>;
}

/**
 * Creates an empty store, runs `body` to completion while advancing time as needed, and cleans up.
 */
export type WithStore = (body: (subject: StoreSubject) => Promise<void>) => Promise<void>;
