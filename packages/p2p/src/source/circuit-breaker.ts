// Fails fast while a host is known to be unreachable, as behind a firewall that drops packets.
// Otherwise a container runtime would wait for a full timeout on every request before it falls back.
//
// One URL can stall on a healthy host, so the host is probed while a slow request is still waiting.
// If it responds, that request's timeout does not open the circuit. Only then may it wait longer.
//
// After any other timeout, a request to that host first waits briefly for a probe. Any result of a
// probe but a timeout closes the circuit, so the first request after the host returns succeeds.
//
// A host may also answer its probe while its database or its token service hangs. After a manifest or a
// token times out there, requests to that repository or service get a short timeout until one is answered.

import { type Clock, errorCode, IoError } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import {
  type HttpClient,
  type HttpRequest,
  type HttpResponse,
  isTokenUrl,
} from "@sampan/oci/remote";

/** How long a request waits for a probe, and the minimum time between probes of one host. */
const probeWaitMs = 750;
/** A request without a response for this long starts a probe of its host. */
const slowMs = 3_000;
/** A timeout older than this says nothing about the host. */
const openMs = 60_000;
/** An evicted entry costs one more timeout. */
const hostsMax = 1_024;

/** Errors that take seconds to appear. A refused connection is fast and never opens the circuit. */
const slowErrnos: readonly string[] = ["ETIMEDOUT", "EHOSTUNREACH", "EAI_AGAIN"];

interface Outage {
  /** Monotonic times. */
  failedAt: number;
  probedAt: number;
  /** Aborted when the circuit closes. This cancels the probes and wakes the waiting requests. */
  readonly over: AbortController;
}

export function withCircuitBreaker(clock: Clock, http: HttpClient): HttpClient {
  const outages = new BoundedCache<string, Outage>({
    max: hostsMax,
    onEvict: ({ over }) => over.abort(),
  });
  /** Slow requests to one host share a probe. */
  const checks = new SingleFlight<string, boolean>();
  const closing = new AbortController();
  /** The repositories and token services that hang on a host that responds. */
  const hung = new BoundedCache<string, true>({ max: hostsMax, clock, ttlMs: openMs });
  const repeats = new SingleFlight<string, void>();

  const closeCircuit = (origin: string): void => {
    outages.get(origin)?.over.abort();
    outages.delete(origin);
  };

  const openCircuit = (origin: string): void => {
    const failedAt = clock.monotonic();
    const known = outages.get(origin);
    if (known !== undefined) {
      known.failedAt = failedAt;
      return;
    }
    const probedAt = Number.NEGATIVE_INFINITY;
    outages.set(origin, { failedAt, probedAt, over: new AbortController() });
  };

  /** Returns false if the host times out. */
  const responds = async (origin: string, signal: AbortSignal): Promise<boolean> => {
    const url = new URL("/v2/", origin);
    try {
      (await http.send({ method: "HEAD", url, headers: {}, repeatable: true, signal })).discard();
      return true;
    } catch (error) {
      return !isTimeout(error);
    }
  };

  // The probe outlives the request that started it, so a slow host also closes the circuit.
  const probe = async (origin: string, outage: Outage): Promise<void> => {
    outage.probedAt = clock.monotonic();
    const { signal } = outage.over;
    if (!(await responds(origin, signal))) outage.failedAt = clock.monotonic();
    else if (!signal.aborted) closeCircuit(origin);
  };

  const requireReachable = async ({ signal, url: { origin } }: HttpRequest): Promise<void> => {
    const outage = outages.get(origin);
    if (outage === undefined) return;
    const now = clock.monotonic();
    if (now - outage.failedAt > openMs) return closeCircuit(origin);
    if (now - outage.probedAt >= probeWaitMs) void probe(origin, outage);
    const over = outage.over.signal;
    const woken = signal === undefined ? over : AbortSignal.any([over, signal]);
    await clock.sleep(probeWaitMs, woken).catch(() => undefined);
    signal?.throwIfAborted();
    if (over.aborted) return;
    throw unreachable(origin);
  };

  /** A registry sends its challenge without its database, so a 401 shows nothing. */
  const sendTo = async (service: string, request: HttpRequest): Promise<HttpResponse> => {
    const response = await http.send(request);
    if (response.status !== 401) hung.delete(service);
    return response;
  };

  const sendBriefly = async (service: string, request: HttpRequest): Promise<HttpResponse> => {
    const late = new AbortController();
    const timer = clock.timer(probeWaitMs, () => late.abort());
    const signal = AbortSignal.any([late.signal, request.signal ?? closing.signal]);
    try {
      return await sendTo(service, { ...request, signal });
    } catch (error) {
      if (!late.signal.aborted) throw error;
      // The repeated request has the full timeout, so a service that is only slow is used again.
      void repeats.run(service, () =>
        sendTo(service, { ...request, signal: closing.signal }).then(
          (response) => response.discard(),
          (failure: unknown) => {
            if (isTimeout(failure) && hung.has(service)) hung.set(service, true);
          },
        ),
      );
      throw unreachable(service);
    } finally {
      timer.cancel();
    }
  };

  return {
    async send(request) {
      const { origin, pathname } = request.url;
      await requireReachable(request);
      const service = origin + pathname.replace(/\/(manifests|blobs)\/[^/]+$/, "");
      if (hung.has(service)) return await sendBriefly(service, request);
      let isHostUp = false;
      const slow = clock.timer(slowMs, () => {
        void checks
          .run(origin, () => responds(origin, closing.signal))
          .then((isUp) => {
            isHostUp = isUp;
          });
      });
      try {
        let hasBegun = false;
        const mayWait = (ms: number): boolean =>
          (isHostUp || hasBegun) && request.mayWait?.(ms) === true;
        const response = await http.send({ ...request, mayWait });
        hasBegun = true;
        closeCircuit(origin);
        return response;
      } catch (error) {
        if (isTimeout(error) && !isHostUp) openCircuit(origin);
        // A blob does not count, because a proxy cache may take long to begin one.
        else if (
          isTimeout(error) &&
          (isTokenUrl(request.url) || /\/manifests\/[^/]+$/.test(pathname))
        ) {
          hung.set(service, true);
        }
        throw error;
      } finally {
        slow.cancel();
      }
    },
    close() {
      closing.abort();
      for (const [origin] of outages.entries()) closeCircuit(origin);
      http.close();
    },
  };
}

function unreachable(what: string): IoError {
  const cause = "a recent request timed out, and it still does not respond";
  return new IoError("unreachable", `cannot reach ${what}: ${cause}`);
}

function isTimeout(error: unknown): boolean {
  if (!(error instanceof IoError)) return false;
  return error.code === "stalled" || slowErrnos.includes(errorCode(error.cause) ?? "");
}
