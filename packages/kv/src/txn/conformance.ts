// The conformance suite for transactional stores. Every implementation must call it from its test
// file and pass it.

import { countConformance } from "./conformance/counts.ts";
import { hotLockConformance } from "./conformance/hot-locks.ts";
import { isolationConformance } from "./conformance/isolation.ts";
import { lifeConformance } from "./conformance/life.ts";
import { limitConformance } from "./conformance/limits.ts";
import { readConformance } from "./conformance/reads.ts";
import type { WithStore } from "./conformance/subject.ts";

export { longSnapshotConformance } from "./conformance/long-snapshots.ts";
export type { StoreSubject, WithStore } from "./conformance/subject.ts";

export function storeConformance(name: string, create: WithStore): void {
  readConformance(`${name} reads`, create);
  countConformance(`${name} counts`, create);
  isolationConformance(`${name} isolation`, create);
  hotLockConformance(`${name} hot locks`, create);
  limitConformance(`${name} limits`, create);
  lifeConformance(`${name} life`, create);
}
