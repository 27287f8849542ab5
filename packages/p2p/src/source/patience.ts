// Makes a supernode wait for a source that is slow, as a cache is while it fetches or scans a layer,
// and replace a connection that is dead. Both are silent, so a second request tells them apart.
//
// If the request for one byte of the same URL is answered while the first request is not, the first is
// sent again. A body that pauses fails, so that its reader resumes on a new connection. If it pauses
// again, the cause is probably the source, and the next response gets more time.

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { HttpClient, HttpRequest, HttpResponse } from "@sampan/oci/remote";
import { sourceWaitMs } from "../wire/messages.ts";

/** The first probe of a request without a response, and the pauses before further ones. */
const probeAfterMs = 10_000;
const probePausesMs: readonly number[] = [20_000, 40_000, 80_000];
/** A source that has just become ready answers both requests within this time. */
const graceMs = 2_000;
const resendsMax = 2;
/** How long a body may pause, by the number of recent responses for its URL that did. */
const pauseMs: readonly number[] = [15_000, 75_000];
const pausedMax = 1_024;

export function withPatience(clock: Clock, http: HttpClient): HttpClient {
  const paused = new BoundedCache<string, number>({ max: pausedMax, clock, ttlMs: sourceWaitMs });

  const mayWait = ({ origin, pathname }: URL, waitedMs: number, canResume: boolean): boolean => {
    const pauses = paused.get(origin + pathname) ?? 0;
    if (waitedMs < (pauseMs[canResume ? pauses : pauses + 1] ?? sourceWaitMs)) return true;
    paused.set(origin + pathname, pauses + 1);
    return false;
  };

  /** Resolves to true if the URL answers another request. Rejects when the signal aborts. */
  const answersOthers = async (request: HttpRequest, signal: AbortSignal): Promise<boolean> => {
    const range = "range" in request.headers ? { range: "bytes=0-0" } : {};
    for (const ms of [...probePausesMs, null]) {
      const probe = { ...request, headers: { ...request.headers, ...range }, signal };
      const response = await http.send(probe).catch(() => null);
      response?.discard();
      // A URL that works only once refuses the probe, and would refuse the request too.
      const isAnswered = response !== null && (response.status < 400 || response.status === 401);
      if (isAnswered) return await clock.sleep(graceMs, signal).then(() => true);
      if (ms !== null) await clock.sleep(ms, signal);
    }
    return false;
  };

  const send = async (request: HttpRequest, resends: number): Promise<HttpResponse> => {
    const dead = new AbortController();
    // Nearly every request is answered before its first probe, and then costs only this timer.
    let answered: AbortController | undefined;
    const probe = (): void => {
      answered = new AbortController();
      const { signal } = answered;
      answersOthers(request, signal).then(
        (isDead) => isDead && !signal.aborted && dead.abort(),
        () => undefined,
      );
    };
    const timer = resends < resendsMax ? clock.timer(probeAfterMs, probe) : null;
    let response: HttpResponse | null = null;
    try {
      response = await http.send({
        ...request,
        abandoned: dead.signal,
        mayWait: (ms) =>
          response === null ? ms < sourceWaitMs : mayWait(request.url, ms, hasRanges(response)),
      });
      return response;
    } catch (error) {
      if (!dead.signal.aborted || request.signal?.aborted) throw error;
    } finally {
      timer?.cancel();
      answered?.abort();
    }
    return await send(request, resends + 1);
  };

  return { send: (request) => send(request, 0), close: () => http.close() };
}

function hasRanges(response: HttpResponse): boolean {
  return response.status === 206 || response.header("accept-ranges") === "bytes";
}
