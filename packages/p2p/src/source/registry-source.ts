// An upstream registry as a source. Every request uses the client's own credential, and the
// registry's response is passed on. Supernodes use it, as do agents when they go back to source.

import { type Env, err, errorCode, errorMessage, IoError, ok } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import {
  cacheHeader,
  computeDigest,
  deltaFormat,
  deltasHeader,
  digestAlgorithm,
  loginRequiredHeader,
  manifestBytesMax,
  mediaTypes,
  parseDigest,
  parseReference,
  probeHeader,
  pulledAgoHeader,
  uncountedHeaders,
} from "@sampan/oci/model";
import {
  type HttpClient,
  type HttpClientOptions,
  type HttpResponse,
  hasManifestShape,
  hasPageMediaType,
  isImageDenied,
  isRegistryMediaType,
  pullOf,
  RetryAfter,
  sendFollowing,
  statedLength,
  withAnnouncedWaits,
} from "@sampan/oci/remote";
import { withCircuitBreaker } from "./circuit-breaker.ts";
import { EarlyReads } from "./early-reads.ts";
import { isForbiddenAddress } from "./forbidden-addresses.ts";
import { statusAndWait } from "./http-refusal.ts";
import { withPatience } from "./patience.ts";
import { readReferrersPage, referrersQueryOf } from "./referrers.ts";
import { isDefinite, isLoginRequired, type SourceResponse, sourceFailure } from "./refusals.ts";
import { blobPath, readPieceHashes } from "./registry-blobs.ts";
import { listBases, readDelta } from "./registry-deltas.ts";
import {
  isDockerHub,
  isListed,
  type LocationOptions,
  locationOf,
  mirrorQuery,
  type RegistryLocation,
  type Upstream,
  upstreamOf,
} from "./registry-location.ts";
import {
  type Ask,
  protocol,
  readRefusal,
  tokenRefusal,
  webPageOutage,
} from "./registry-responses.ts";
import {
  createRegistryTokens,
  isBearerToken,
  type RegistryTokens,
  readLogin,
  type TokenRequest,
} from "./registry-tokens.ts";
import type { FoundManifest, ManifestRequest, Source } from "./source.ts";
import { createThreadedClient } from "./threads/threaded-client.ts";

export interface RegistrySourceOptions extends LocationOptions {
  /** Allowed registries, as `host` or `host:port`. Null allows all. */
  readonly registries: readonly string[] | null;
  /**
   * A supernode's policy for the addresses of `NAME:PORT`. A request that it forbids is declined. Without
   * it, only cloud metadata addresses are forbidden, with an IoError.
   */
  readonly mayReach?: (address: string, host: string) => boolean;
  /** Registries to read from another host. `registries` must allow both names. */
  readonly upstreams?: readonly Upstream[];
  /** A connection without progress for this long fails with `stalled`. */
  readonly stallMs: number;
  /** Waits longer for the blobs of a registry that is up but slow; see patience.ts. */
  readonly isPatient?: boolean;
  readonly connectionsMax: number;
  /** Large reads run in up to this many worker threads. The default is 0. */
  readonly threadsMax?: number;
  /** Sends all requests to this URL, with the registry name in the `Host` header. */
  readonly at?: URL;
  /** Names this node in the manifest requests that have no `cache`. */
  readonly node?: string;
  /** Skips certificate verification. Meant for an `at` on the same machine. */
  readonly insecure?: boolean;
  /**
   * A directory in the `certs.d` layout with CAs and client certificates. Without it, only the CAs
   * in the standard directories are used.
   */
  readonly certsDir?: string | null;
}

export interface RegistrySource extends Source {
  /** Closes idle connections. */
  close(): void;
}

/** Maximum cached sizes of measured blobs. */
const measuredMax = 10_000;
const harborService = /\bservice="harbor-registry"/;

/** Creates the source. Client-supplied names are untrusted; see forbidden-addresses.ts. */
export function createRegistrySource(env: Env, options: RegistrySourceOptions): RegistrySource {
  const httpOptions: HttpClientOptions = {
    stallMs: options.stallMs,
    connectionsMax: options.connectionsMax,
    isBulk: true,
    insecure: options.insecure ?? false,
    ...(typeof options.certsDir === "string" ? { certsDirs: [options.certsDir] } : {}),
    mayReach: options.mayReach ?? ((address) => !isForbiddenAddress(address)),
  };
  const threads = { threadsMax: options.threadsMax ?? 0, isUnsizedLarge: false };
  const client = createThreadedClient(env, httpOptions, threads);
  const http = options.at === undefined ? withCircuitBreaker(env.clock, client) : client;
  const blobs = options.isPatient === true ? withPatience(env.clock, http) : http;
  const retryAfter = new RetryAfter(env.clock);
  const measured = new BoundedCache<string, number>({ max: measuredMax });
  /** True if Docker Hub's images are read from a Harbor, which has its own retention rules. */
  let isHubInHarbor = false;
  const tokens = createRegistryTokens(
    env,
    withAnnouncedWaits(env.clock, options.at === undefined ? http : allAt(http, options.at)),
  );

  const urlOf = ({ base, repository }: RegistryLocation, path: string, registry: string): URL =>
    new URL(
      `/v2/${repository}/${path}${mirrorQuery(registry, options.upstreams ?? [])}`,
      options.at ?? base,
    );

  const tokenScopeOf = ({ base, repository }: RegistryLocation) => {
    const registry = new URL(base);
    // When reached through `at`, the token service may have the same name but no TLS.
    if (options.at !== undefined) registry.protocol = options.at.protocol;
    return { registry, repository };
  };

  const askRegistry: Ask = async ({ method, of, path, query, headers, signal, onResponse }) => {
    const upstream = upstreamOf(of, options.upstreams ?? []);
    const location = locationOf(upstream, options);
    if (location === null)
      return err(
        sourceFailure("declined", 400, `invalid repository name: ${of.registry}/${of.repository}`),
      );
    for (const name of [of.registry, upstream.registry]) {
      if (options.registries !== null && !isListed(name, options.registries)) {
        return err(
          sourceFailure("declined", 502, `${name} is not in the list of allowed registries`),
        );
      }
    }
    const url = urlOf(location, path, of.registry);
    if (query) url.search += `${url.search === "" ? "" : "&"}${query}`;
    const host = options.at === undefined ? {} : { host: of.registry };
    const known = { "accept-encoding": "identity", ...host, ...headers };
    const request = { method, url, headers: known, repeatable: true, signal };
    const limited = { method, url, credential: of.credential, signal };
    // A manifest that takes this long is an outage, which the circuit breaker must see in time.
    const plain = path.startsWith("blobs/") ? blobs : http;
    const route = onResponse === undefined ? plain : observed(plain, onResponse);
    const send: Send = async (authorization) => {
      const sent = () => sendFollowing(route, request, authorization);
      const response = await retryAfter.send(limited, sent);
      if (response.status === 401 && isDockerHub(of.registry)) {
        isHubInHarbor = harborService.test(response.header("www-authenticate") ?? "");
      }
      return response;
    };
    const login = readLogin(of.credential);
    if (of.credential !== "" && login === null) return ok(await send(of.credential));
    return await askWithToken(tokens, { ...tokenScopeOf(location), login, signal }, send);
  };

  // A forbidden address is no outage, during which a node would serve old tags from its records.
  const ask: Ask = (request) =>
    askRegistry(request).catch((error: unknown) => {
      if (options.mayReach === undefined || errorCode(error) !== "forbidden") throw error;
      const message = `${errorMessage(error)}; see the supernode's --private-sources`;
      return err(sourceFailure("declined", 502, message));
    });

  const reads = new EarlyReads(env.clock, ask, measured);
  return {
    find: (wanted, signal, wholeBytes) => reads.find(wanted, signal, wholeBytes),
    read: (wanted, range, signal) => reads.read({ wanted, range, signal }),
    listBases: (wanted, signal) => listBases(ask, wanted, signal),
    pieceHashes: (wanted, request, signal) => readPieceHashes(ask, wanted, request, signal),
    readDelta: (wanted, request, signal) => readDelta(ask, wanted, request, signal),
    isDelayed: (wanted) => {
      const location = locationOf(upstreamOf(wanted, options.upstreams ?? []), options);
      if (location === null) return false;
      const url = urlOf(location, blobPath(wanted), wanted.registry);
      return retryAfter.isDelayed({ method: "GET", url, credential: wanted.credential });
    },
    pullCredential: async (of, signal) => {
      const location = locationOf(upstreamOf(of, options.upstreams ?? []), options);
      const login = readLogin(of.credential);
      if (location === null || login === null) return null;
      const token = await tokens.known({ ...tokenScopeOf(location), login, signal });
      if (token.ok && token.value !== null) return isBearerToken(token.value) ? token.value : null;
      throw new IoError("unreachable", `cannot get a pull token from ${of.registry}; try again`);
    },
    keepTokenAfter: (of, afterMs) => {
      const location = locationOf(upstreamOf(of, options.upstreams ?? []), options);
      const login = readLogin(of.credential);
      if (location === null || login === null) return null;
      return tokens.keepAfter({ ...tokenScopeOf(location), login }, afterMs);
    },
    manifest: async (wanted, signal) => {
      const named = options.node === undefined ? wanted : { cache: options.node, ...wanted };
      const found = await readManifest(ask, named, signal);
      // Any other mirror of Docker Hub may pass a GET on.
      const isLimited = isDockerHub(wanted.registry) && !isHubInHarbor;
      if (!found.ok || found.value.pull !== undefined || !isLimited) return found;
      return ok({ ...found.value, pull: "limited" });
    },
    referrers: async (wanted, signal) => {
      const page = { path: `referrers/${wanted.digest}`, query: referrersQueryOf(wanted.query) };
      const headers = { accept: mediaTypes.ociIndex };
      const asked = await ask({ method: "GET", of: wanted, ...page, headers, signal });
      if (!asked.ok) return asked;
      if (asked.value.status !== 200) return err(await readRefusal(asked.value));
      return await readReferrersPage(asked.value, wanted);
    },
    close: () => {
      reads.close();
      http.close();
    },
  };
}

type Send = (authorization: string | null) => Promise<HttpResponse>;

/**
 * Gets a token and retries after a 401. A returned challenge has its token errors removed, because
 * the client has not sent a token yet.
 */
async function askWithToken(
  tokens: RegistryTokens,
  request: TokenRequest,
  send: Send,
): Promise<SourceResponse<HttpResponse>> {
  const known = await tokens.known(request);
  const sent = known.ok ? known.value : null;
  // A login without a token goes out anonymously, and a refusal of that says nothing about the login.
  const failure = known.ok || request.login === null ? null : known.error;
  const denial = failure?.refused ? tokenRefusal(failure, sourceFailure("denied", 401, "")) : null;
  let first: HttpResponse;
  try {
    first = await send(sent);
  } catch (error) {
    if (denial === null || !(error instanceof IoError) || request.signal.aborted) throw error;
    return err(denial);
  }
  if (first.status !== 401) {
    // The status 416 is that of an empty blob.
    if (failure === null || first.status < 400 || first.status === 416) return ok(first);
    if (denial === null && first.status !== 403 && first.status !== 404) return ok(first);
    first.discard();
    return err(
      denial ??
        tokenRefusal(failure, { ...sourceFailure("outage", 502, ""), ...statusAndWait(first) }),
    );
  }
  const challenge = first.header("www-authenticate");
  const faultOfToken = /\s*,\s*error(_description)?="[^"]*"/g;
  const refused = {
    ...(await readRefusal(first)),
    challenge: challenge?.replace(faultOfToken, "") ?? null,
  };
  // Another anonymous token would be refused too.
  if (request.login === null && isLoginRequired(refused)) return err(refused);
  const token = await tokens.challenged(request, { challenge, sent });
  // The client still gets the challenge, because the token service may respond to it.
  if (!token.ok) return err(tokenRefusal(failure?.refused ? failure : token.error, refused));
  if (token.value === null) return err(refused);
  const second = await send(token.value);
  // A login has no use for the challenge, and a 403 may be a policy's verdict on the image.
  const isDenied = second.status === 401 || (second.status === 403 && request.login === null);
  if (!isDenied) return ok(second);
  const denied = await readRefusal(second);
  if (isLoginRequired(denied)) return err({ ...denied, challenge: refused.challenge });
  return err(isDefinite(denied) ? refused : denied);
}

function observed(http: HttpClient, onResponse: (response: HttpResponse) => void): HttpClient {
  return {
    async send(request) {
      const response = await http.send(request);
      onResponse(response);
      return response;
    },
    close: () => http.close(),
  };
}

/** Routes token requests to `at` too, since the public address may be unreachable from here. */
function allAt(http: HttpClient, at: URL): HttpClient {
  return {
    send: ({ headers, url, ...request }) => {
      const here = new URL(`${url.pathname}${url.search}`, at);
      return http.send({ ...request, url: here, headers: { ...headers, host: url.host } });
    },
    close: () => http.close(),
  };
}

async function readManifest(
  ask: Ask,
  wanted: ManifestRequest,
  signal: AbortSignal,
): Promise<SourceResponse<FoundManifest>> {
  const { reference, head, accept, isPreheat, isProbe, pulledAgoMs, cache } = wanted;
  if (!parseReference(reference).ok)
    return err(sourceFailure("declined", 400, "invalid manifest tag or digest"));
  const asked = await ask({
    method: head ? "HEAD" : "GET",
    of: wanted,
    path: `${wanted.isBlob ? "blobs" : "manifests"}/${reference}`,
    headers: {
      ...(accept === "" ? {} : { accept }),
      ...(cache === undefined ? {} : { [cacheHeader]: cache }),
      ...(isPreheat === true ? uncountedHeaders : {}),
      ...(isProbe === true ? { [probeHeader]: "true" } : {}),
      ...(head && pulledAgoMs !== undefined ? { [pulledAgoHeader]: String(pulledAgoMs) } : {}),
    },
    signal,
  });
  if (!asked.ok) return asked;
  const response = asked.value;
  if (head && !isProbe && isImageDenied(response)) {
    // A pull policy or a block denied the image, and only the body of a GET has the reason.
    const denied = await readRefusal(response);
    const explained = await readManifest(ask, { ...wanted, head: false }, signal);
    return explained.ok ? err(denied) : explained;
  }
  if (response.status !== 200) return err(await readRefusal(response, head));
  const mediaType = response.header("content-type") ?? "";
  // A proxy that adds its own login may pass the header on to an anonymous client.
  const isClosed = wanted.credential !== "" && response.header(loginRequiredHeader) !== null;
  const hasDeltas = response.header(deltasHeader) === deltaFormat;
  const facts = {
    mediaType,
    ...(isClosed && { isLoginRequired: true }),
    ...(hasDeltas && { hasDeltas }),
  };
  if (!head) {
    const content = await response.bytes(manifestBytesMax);
    const stated = response.header("docker-content-digest");
    const digest = digestOf(wanted, stated, content);
    const isVerified =
      digest === reference || (digest === stated && isRegistryMediaType(mediaType));
    if (!isVerified && !hasManifestShape(content)) return webPageOutage(wanted, "a manifest");
    return ok({ ...facts, digest, bytes: content.length, content, ...pullOf(response, digest) });
  }
  response.discard();
  // An object store names no digest.
  const digest = wanted.isBlob ? reference : response.header("docker-content-digest");
  const bytes = statedLength(response);
  // Some registries omit these headers on HEAD, but clients need both. Only a body reveals a web page.
  if (digest === null || bytes === null || !parseDigest(digest).ok || hasPageMediaType(response)) {
    if (isProbe) return err(sourceFailure("unconfirmed", 502, "the response names no manifest"));
    const whole = await readManifest(ask, { ...wanted, head: false }, signal);
    if (!whole.ok) return whole;
    const counted = pulledAgoMs === undefined ? {} : ({ pull: "counted" } as const);
    return ok({ ...counted, ...whole.value, content: null });
  }
  const found = { ...facts, digest, bytes, content: null, ...pullOf(response, digest) };
  // Only Sampan returns this header.
  return ok(response.header(pulledAgoHeader) === null ? found : { ...found, coversBlobs: true });
}

/** Returns the content's digest, checked against the reference or else the registry's header. */
function digestOf(wanted: ManifestRequest, header: string | null, content: Uint8Array): string {
  const named = parseDigest(wanted.reference);
  const said = named.ok ? named : parseDigest(header ?? "");
  const digest = computeDigest(content, said.ok ? digestAlgorithm(said.value) : "sha256");
  if (said.ok && said.value !== digest) {
    throw protocol(wanted, `the manifest has digest ${digest}, expected ${said.value}`);
  }
  return digest;
}
