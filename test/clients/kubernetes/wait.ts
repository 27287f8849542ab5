// The polling options for a cluster, whose commands are slow and fail until a service is up.

import { type Probe, waitFor as poll } from "../../harness/wait.ts";

export const waitTimeoutMs = 300_000;

export function waitFor<T>(what: string, probe: Probe<T>, timeoutMs = waitTimeoutMs): Promise<T> {
  return poll(what, probe, { timeoutMs, pollMs: 500, retryErrors: true });
}
