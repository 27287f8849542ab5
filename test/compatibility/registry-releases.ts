// The releases that have the archives `registry-VERSION` and `postgres-VERSION`, with their checks.

import { checkRegistry as check020 } from "./registry-0.2.0.ts";
import { checkRegistry as check030 } from "./registry-0.3.0.ts";
import { checkRegistry as check040 } from "./registry-0.4.0.ts";
import { checkRegistry as check050 } from "./registry-0.5.0.ts";
import { checkRegistry as check060 } from "./registry-0.6.0.ts";
import { checkRegistry as check070 } from "./registry-0.7.0.ts";

export const registryReleases = [
  // The downtime is long enough for the retries and rechecks to be due, and too short for any schedule.
  { version: "0.2.0", check: check020, downtimeMs: 20 * 60_000 },
  { version: "0.3.0", check: check030, downtimeMs: 60_000 },
  { version: "0.4.0", check: check040, downtimeMs: 60_000 },
  { version: "0.5.0", check: check050, downtimeMs: 60_000 },
  { version: "0.6.0", check: check060, downtimeMs: 60_000 },
  { version: "0.7.0", check: check070, downtimeMs: 60_000 },
] as const;
