// Holds back garbage collection with a service safe point in PD, as TiDB's backup tool does. It has
// a time to live, so that a process that dies does not retain old versions forever.

import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Timestamp } from "../../core/index.ts";
import { Backoffer } from "../routing/backoffer.ts";
import type { SafePointDeps } from "./safe-point.ts";

const timeToLiveS = 300n;
const renewEveryMs = 60_000;

export interface ServiceSafePoint {
  /** Stops renewing and removes it from PD. Idempotent, and never fails. */
  remove(): Promise<void>;
}

/**
 * Retains the versions that a read at `timestamp` needs. If the safe point has passed it already, or
 * does during an outage, PD ignores the request; readers detect that themselves.
 */
export async function keepServiceSafePoint(
  env: Env,
  { placement, retryTimeoutMs }: SafePointDeps,
  timestamp: Timestamp,
): Promise<ServiceSafePoint> {
  const serviceId = Buffer.from(`sampan-snapshot-${env.random.uuid()}`);
  const update = (ttl: bigint) =>
    placement.ask(new Backoffer(env, { forMs: retryTimeoutMs }), ({ pd, header }, signal) =>
      pd.UpdateServiceGCSafePoint({ header, serviceId, ttl, safePoint: timestamp }, { signal }),
    );
  const warn = (message: string) => (error: unknown) =>
    env.log.warn(message, { why: errorMessage(error) });

  await update(timeToLiveS);
  const stop = new AbortController();
  const renew = async (): Promise<void> => {
    while (await sleepUnlessAborted(env.clock, renewEveryMs, stop.signal)) {
      await update(timeToLiveS).catch(warn("cannot renew a service safe point; retrying later"));
    }
    await update(0n).catch(warn("cannot remove a service safe point; it will expire"));
  };
  const ended = renew();
  return {
    remove() {
      stop.abort();
      return ended;
    },
  };
}
