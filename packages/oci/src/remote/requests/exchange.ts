// Sends one request to a registry, with authentication, redirects to blob storage, and retries with
// backoff.

import type { Env, Result } from "@sampan/env";
import { err, ok, unreachable } from "@sampan/env";
import type { HttpBody, HttpClient, HttpRequest, HttpResponse } from "../http-client.ts";
import { effectiveStatus } from "./announced-wait.ts";
import { type Authorization, TokenServiceUnavailable } from "./authorization.ts";
import type { RemoteFailure } from "./failure.ts";
import { readFailure } from "./failure.ts";
import { isRead, sendFollowing } from "./redirects.ts";
import {
  isBrokenConnection,
  isRefusedConnection,
  isTransientStatus,
  readRetryAfter,
  retryDelayMs,
  retryWaitMsMax,
} from "./retries.ts";

export interface RegistryRequest {
  readonly method: HttpRequest["method"];
  /** A `/v2/…` URL of the registry, or a Location that it returned. */
  readonly url: URL;
  readonly scope: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: HttpBody;
  readonly signal?: AbortSignal | undefined;
  /** True if a write is idempotent. Reads always are. */
  readonly repeatable?: boolean;
  /** The statuses that mean success. Any other is returned as a failure or thrown. */
  readonly expect: readonly number[];
}

export type Exchange = (request: RegistryRequest) => Promise<Result<HttpResponse, RemoteFailure>>;

export interface ExchangeDeps {
  readonly http: HttpClient;
  readonly authorization: Authorization;
  readonly registry: URL;
  /** The number of retries after a transient status or a broken connection. */
  readonly retriesMax: number;
  /** Added to every request. */
  readonly headers?: Readonly<Record<string, string>>;
}

export function createExchange(env: Env, deps: ExchangeDeps): Exchange {
  let answered = false;
  return async (request) => {
    for (let attempt = 0; ; attempt++) {
      const outcome = await attemptOf(deps, request);
      answered ||= outcome.type !== "broken";
      const again = attempt < deps.retriesMax && isRetryable(request, outcome, answered);
      const backoff = retryDelayMs(attempt, env.random.fraction());
      const waitMs = Math.max(backoff, retryAfterMs(env, outcome));
      if (!again || waitMs > retryWaitMsMax) return await conclude(request, outcome);
      if (outcome.type === "response") outcome.response.discard();
      env.log.debug("retrying the request", { request: requestName(request), waitMs });
      await env.clock.sleep(waitMs, request.signal);
    }
  };
}

type Outcome =
  | { readonly type: "response"; readonly response: HttpResponse }
  /** Authentication failed, so the registry did not process the request. */
  | { readonly type: "unauthorized"; readonly failure: RemoteFailure }
  | { readonly type: "broken"; readonly error: unknown };

async function attemptOf(deps: ExchangeDeps, request: RegistryRequest): Promise<Outcome> {
  try {
    const sent = await sendOnce(deps, request);
    if (sent.ok) return { type: "response", response: sent.value };
    return { type: "unauthorized", failure: sent.error };
  } catch (error) {
    return { type: "broken", error };
  }
}

/**
 * Returns true if the failure may be transient and a retry is safe. A refused connection is retried
 * only if the registry has responded before; otherwise the address is probably wrong.
 */
function isRetryable(request: RegistryRequest, outcome: Outcome, answered: boolean): boolean {
  switch (outcome.type) {
    case "unauthorized":
      return isTransientStatus(outcome.failure.status);
    case "broken":
      if (outcome.error instanceof TokenServiceUnavailable) return true;
      if (answered && isRefusedConnection(outcome.error)) return true;
      return mayRepeat(request) && isBrokenConnection(outcome.error);
    case "response": {
      const status = effectiveStatus(outcome.response);
      // A rate-limited request was not processed, so it is always safe to retry.
      return status === 429 || (isTransientStatus(status) && mayRepeat(request));
    }
    default:
      return unreachable(outcome);
  }
}

/** Returns the registry's Retry-After delay, or 0. */
function retryAfterMs(env: Env, outcome: Outcome): number {
  if (outcome.type === "broken") {
    return outcome.error instanceof TokenServiceUnavailable ? outcome.error.retryAfterMs : 0;
  }
  if (outcome.type === "unauthorized") return outcome.failure.retryAfterMs ?? 0;
  return readRetryAfter(env.clock, outcome.response) ?? 0;
}

async function conclude(
  request: RegistryRequest,
  outcome: Outcome,
): Promise<Result<HttpResponse, RemoteFailure>> {
  if (outcome.type === "broken") throw outcome.error;
  if (outcome.type === "unauthorized") return err(outcome.failure);
  const { response } = outcome;
  if (request.expect.includes(response.status)) return ok(response);
  return err(await readFailure(response, requestName(request)));
}

function requestName({ method, url }: RegistryRequest): string {
  return `${method} ${url.origin}${url.pathname}`;
}

/** Sends the request with the known credentials, and once more if a 401 yields new ones. */
async function sendOnce(
  deps: ExchangeDeps,
  request: RegistryRequest,
): Promise<Result<HttpResponse, RemoteFailure>> {
  const { authorization, registry } = deps;
  const { url, scope, signal } = request;
  // A Location may point at another host, which must not receive credentials.
  const trusted = url.origin === registry.origin;
  const known = trusted ? await authorization.header(scope, signal) : ok(null);
  if (!known.ok) return known;
  const response = await follow(deps, request, known.value);
  if (response.status !== 401 || !trusted) return ok(response);
  const wwwAuthenticate = response.header("www-authenticate");
  // Read the body before fetching the token: an unread response holds a connection, and the token
  // service may share the same pool.
  const refusal = await readFailure(response, requestName(request));
  const sent = known.value;
  const better = await authorization.challenged({ wwwAuthenticate, scope, sent, signal });
  if (!better.ok) return better;
  if (better.value === null || better.value === sent) return err(refusal);
  return ok(await follow(deps, request, better.value));
}

function follow(
  { http, headers: common }: ExchangeDeps,
  request: RegistryRequest,
  authorization: string | null,
): Promise<HttpResponse> {
  const { method, url, headers, body, signal } = request;
  const sent: HttpRequest = {
    method,
    url,
    headers: { ...common, ...headers },
    repeatable: mayRepeat(request),
    ...(body === undefined ? {} : { body }),
    ...(signal === undefined ? {} : { signal }),
  };
  return sendFollowing(http, sent, authorization);
}

function mayRepeat(request: RegistryRequest): boolean {
  return isRead(request) || request.repeatable === true;
}
