// The cost of new password hashes. A stored hash is always checked at the cost that it names.

export interface ScryptCosts {
  /** Base-2 logarithm of N. */
  readonly logN: number;
  readonly r: number;
  readonly p: number;
}

/** One of the equally strong settings in OWASP's password storage cheat sheet: 32 MiB, p = 3. */
export const productionCosts: ScryptCosts = { logN: 15, r: 8, p: 3 };

let costs = productionCosts;

export function scryptCosts(): ScryptCosts {
  return costs;
}

/**
 * Lowers the cost to about a thousandth. Only tests call this. It is not a setting and the
 * package does not export it, so a server cannot be configured to store weak hashes.
 */
export function useCheapHashesForTests(): void {
  costs = { logN: 6, r: 8, p: 1 };
}
