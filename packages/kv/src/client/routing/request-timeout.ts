// How long the client waits for the response to one request. A store may respond to keepalives but
// not to a request, for example if its disk has stalled or it is cut off from the other replicas.

import { backoffMs } from "@sampan/env/backoff";
import type { Backoffer } from "./backoffer.ts";
import type { CommandName } from "./commands.ts";

/** Longer than an election and than a store's wait for a lock. It doubles with each timeout. */
const firstMs = 5_000;
/** A request that is sent just before the operation's deadline still gets this long. */
const leastMs = 1_000;

/** The duration of these depends on the data in a range, so a retry would only start over. */
const rangeCommands: ReadonlySet<CommandName> = new Set<CommandName>([
  "scan",
  "rawScan",
  "scanLock",
  "resolveLock",
  "rawDeleteRange",
]);

/** Unary calls, for which `command` is null, also get all of the operation's remaining time. */
export function requestTimeoutMs(command: CommandName | null, backoffer: Backoffer): number {
  const remainingMs = Math.max(backoffer.remainingMs, leastMs);
  if (command === null || rangeCommands.has(command)) return remainingMs;
  return backoffMs({ firstMs, maxMs: remainingMs }, backoffer.timeouts);
}

/** As after a lost connection, the store may have applied the request, or may do so later. */
export class RequestTimeout extends Error {
  constructor() {
    super("the request timed out");
  }
}
