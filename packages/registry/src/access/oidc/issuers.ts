// A client for OpenID Connect issuers: it fetches and caches their discovery documents and key sets,
// and verifies their tokens. This file imports `jose`, so load it with `await import`.

import { type Env, err, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { createHttpClient, type HttpClientOptions } from "@sampan/oci/remote";
import { createLocalJWKSet, errors, type JWTPayload, type JWTVerifyGetKey, jwtVerify } from "jose";
import { isSameIssuer, issuerName, unsafeUrlReason } from "../../base/index.ts";

/** An issuer's discovery document. */
export interface IssuerMetadata {
  readonly issuer: string;
  readonly jwks_uri: string;
  readonly [name: string]: unknown;
}

export interface IssuerFailure {
  /** `invalid`: the token is not acceptable. `unavailable`: the issuer gave no usable response. */
  readonly code: "invalid" | "unavailable";
  /** The cause. It never contains the token. */
  readonly message: string;
}

export interface Expected {
  /** The configured issuer URL. Never pass a URL that was read from an unverified token. */
  readonly issuer: string;
  readonly audience: string | readonly string[];
  /** The URL of the key set, or the key set itself. By default discovery supplies the URL. */
  readonly keys?: string | { readonly keys: readonly object[] };
  /** The token came from the issuer itself, so an unknown key reloads the key set at once. */
  readonly isFromIssuer?: boolean;
}

export interface FetchOptions {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

export interface Issuers {
  /** Returns the cached discovery document. With `isFresh`, it always contacts the issuer. */
  discover(issuer: string, isFresh?: boolean): Promise<Result<IssuerMetadata, IssuerFailure>>;
  /** Checks a JWT's signature, issuer, audience and times, and returns its claims. */
  verify(token: string, expected: Expected): Promise<Result<JWTPayload, IssuerFailure>>;
  /** A `fetch` for GET and form POST that follows no redirects. Throws IoError. */
  fetch(url: string, options: FetchOptions): Promise<Response>;
  close(): void;
}

export const issuerLimits = {
  /** A document is fetched again after this long, so a withdrawn key stops working. */
  freshMs: 5 * 60_000,
  /** While the issuer is unreachable, a document is used until it is this old. */
  staleMs: 60 * 60_000,
  /** Tokens with unknown keys, and failures, cause at most one request in this time. */
  cooldownMs: 10_000,
  requestMs: 10_000,
  responseBytes: 1024 * 1024,
  /** Above this many cached documents, the least recently used is dropped. */
  documents: 256,
  connections: 8,
  clockSkewS: 60,
} as const;

/** Only asymmetric algorithms: a shared secret would not prove who signed. */
const algorithms = [
  ...["RS", "PS", "ES"].flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`)),
  "EdDSA",
  "Ed25519",
];

export function createIssuers(
  env: Pick<Env, "clock">,
  options: Pick<HttpClientOptions, "ca" | "insecure" | "mayReach"> = {},
): Issuers {
  const http = createHttpClient(env, {
    ...options,
    stallMs: issuerLimits.requestMs,
    connectionsMax: issuerLimits.connections,
  });

  async function fetch(url: string, { method, headers, body }: FetchOptions): Promise<Response> {
    const reason = unsafeUrlReason(url);
    if (reason !== null) throw new IoError("forbidden", reason);
    const form = method === "POST" ? Buffer.from(String(body ?? "")) : null;
    const deadline = new AbortController();
    const timer = env.clock.timer(issuerLimits.requestMs, () => deadline.abort());
    try {
      const response = await http.send({
        method: form === null ? "GET" : "POST",
        url: new URL(url),
        // A POST cannot be retried, so it must not leave a connection that goes stale.
        headers: { ...headers, connection: "close" },
        ...(form === null ? {} : { body: { bytes: form.length, open: () => oneChunk(form) } }),
        signal: deadline.signal,
        repeatable: form === null,
      });
      const bytes = await response.bytes(issuerLimits.responseBytes);
      return new Response(bytes.length === 0 ? null : Buffer.from(bytes), {
        status: response.status,
        headers: { "content-type": response.header("content-type") ?? "" },
      });
    } catch (error) {
      if (!deadline.signal.aborted) throw error;
      const what = `${new URL(url).origin} did not respond within ${issuerLimits.requestMs} ms`;
      throw new IoError("stalled", what, error);
    } finally {
      timer.cancel();
    }
  }

  async function getJson(url: string): Promise<Record<string, unknown>> {
    const response = await fetch(url, { method: "GET", headers: { accept: "application/json" } });
    if (response.status !== 200) throw new Error(`${url} returned status ${response.status}`);
    const json: unknown = await response.json().catch(() => null);
    if (typeof json !== "object" || json === null) throw new Error(`${url} did not return JSON`);
    return json as Record<string, unknown>;
  }

  const documents = createDocumentCache(env, async (issuer): Promise<IssuerMetadata> => {
    const url = `${issuerName(issuer)}/.well-known/openid-configuration`;
    const json = await getJson(url);
    const { issuer: named, jwks_uri: keys } = json;
    if (typeof named !== "string" || typeof keys !== "string") {
      throw new Error(`${url} is not a discovery document: it lacks issuer or jwks_uri`);
    }
    if (!isSameIssuer(named, issuer)) {
      throw new Error(`${url} names the issuer ${named.slice(0, 256)}; configure that URL instead`);
    }
    return { ...json, issuer: named, jwks_uri: keys };
  });
  const keySets = createDocumentCache(env, async (url) => keySetOf(await getJson(url)));

  async function verify(
    token: string,
    expected: Expected,
  ): Promise<Result<JWTPayload, IssuerFailure>> {
    let { issuer, keys: source } = expected;
    if (source === undefined) {
      const metadata = await documents(issuer, "cached");
      if (!metadata.ok) return metadata;
      issuer = metadata.value.issuer;
      source = metadata.value.jwks_uri;
    }
    const check = (keys: JWTVerifyGetKey) =>
      checkToken(token, keys, { issuer, audience: expected.audience, nowMs: env.clock.now() });
    if (typeof source !== "string") return check(keySetOf(source));
    const cached = await keySets(source, "cached");
    if (!cached.ok) return cached;
    const first = await check(cached.value);
    if (first.ok || first.error.message !== unknownKey) return first;
    // The issuer may have rotated its keys.
    const reloaded = await keySets(source, expected.isFromIssuer === true ? "now" : "soon");
    return reloaded.ok ? check(reloaded.value) : reloaded;
  }

  return {
    discover: (issuer, isFresh = false) => documents(issuer, isFresh ? "now" : "cached"),
    verify,
    fetch,
    close: () => http.close(),
  };
}

async function* oneChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

function keySetOf(json: object): JWTVerifyGetKey {
  return createLocalJWKSet(json as Parameters<typeof createLocalJWKSet>[0]);
}

const unknownKey = "the token is not signed with a current key of the issuer";

async function checkToken(
  token: string,
  keys: JWTVerifyGetKey,
  expected: Pick<Expected, "issuer" | "audience"> & { readonly nowMs: number },
): Promise<Result<JWTPayload, IssuerFailure>> {
  try {
    const { payload } = await jwtVerify(token, keys, {
      issuer: expected.issuer,
      audience: [expected.audience].flat(),
      algorithms,
      requiredClaims: ["exp", "sub"],
      clockTolerance: issuerLimits.clockSkewS,
      currentDate: new Date(expected.nowMs),
    });
    return ok(payload);
  } catch (error) {
    if (error instanceof errors.JWKSMultipleMatchingKeys) {
      for await (const key of error) {
        const checked = await checkToken(token, () => key, expected);
        if (checked.ok || checked.error.message !== unknownKey) return checked;
      }
    }
    return err({ code: "invalid", message: rejectionText(error) });
  }
}

function rejectionText(error: unknown): string {
  if (
    error instanceof errors.JWKSNoMatchingKey ||
    error instanceof errors.JWKSMultipleMatchingKeys ||
    error instanceof errors.JWSSignatureVerificationFailed
  ) {
    return unknownKey;
  }
  if (error instanceof errors.JWTExpired) return "the token has expired";
  if (error instanceof errors.JWTClaimValidationFailed) {
    if (error.claim === "aud") return "the token is for another audience";
    if (error.claim === "iss") return "the token is from another issuer";
    if (error.claim === "nbf") return "the token is not valid yet";
  }
  return `the token is not valid: ${errorMessage(error)}`;
}

/** `soon` reloads unless the last request was within the cooldown. `now` always reloads. */
type Freshness = "cached" | "soon" | "now";

interface Entry<T> {
  loaded: { readonly value: T; readonly atMs: number } | null;
  request: Promise<Result<T, IssuerFailure>> | null;
  /** When the last request finished, or null while it is in flight. */
  finishedMs: number | null;
}

/** Concurrent callers share one request, and a failure is cached for the cooldown. */
function createDocumentCache<T>(
  { clock }: Pick<Env, "clock">,
  load: (url: string) => Promise<T>,
): (url: string, freshness: Freshness) => Promise<Result<T, IssuerFailure>> {
  const entries = new BoundedCache<string, Entry<T>>({ max: issuerLimits.documents });

  async function reload(url: string, entry: Entry<T>): Promise<Result<T, IssuerFailure>> {
    entry.finishedMs = null;
    try {
      const value = await load(url);
      entry.loaded = { value, atMs: clock.monotonic() };
      return ok(value);
    } catch (error) {
      return err({ code: "unavailable", message: errorMessage(error) });
    } finally {
      entry.finishedMs = clock.monotonic();
    }
  }

  return async (url, freshness) => {
    const entry = entries.get(url) ?? { loaded: null, request: null, finishedMs: null };
    entries.set(url, entry);
    const { loaded, finishedMs } = entry;
    const nowMs = clock.monotonic();
    const usable = (ageMs: number) =>
      freshness === "cached" && loaded !== null && nowMs - loaded.atMs < ageMs ? loaded : null;
    const fresh = usable(issuerLimits.freshMs);
    if (fresh !== null) return ok(fresh.value);
    const isDue =
      finishedMs !== null && (freshness === "now" || nowMs - finishedMs >= issuerLimits.cooldownMs);
    if (entry.request === null || isDue) entry.request = reload(url, entry);
    const result = await entry.request;
    const stale = usable(issuerLimits.staleMs);
    return result.ok || stale === null ? result : ok(stale.value);
  };
}
