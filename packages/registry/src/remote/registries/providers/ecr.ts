// Amazon ECR. An IAM access key is exchanged for a temporary registry password, and repositories
// are listed, created and untagged through the ECR API.

import { assert, type Env, IoError, ok } from "@sampan/env";
import type { HttpClient, HttpResponse, RemoteFailure } from "@sampan/oci/remote";
import { parseEcrUrl } from "../registry-type.core.ts";
import type { EcrApi } from "./ecr-api.ts";
import type { Answer, Provider, ProviderDeps, Signal } from "./provider.ts";

interface Login {
  readonly header: string;
  /** The origin of /v2/. */
  readonly registry: URL;
  /** Monotonic, milliseconds. */
  readonly until: number;
}

/** Passwords expire after 12 hours. */
const passwordUsedMs = 60 * 60_000;

export function createEcrProvider(env: Env, deps: ProviderDeps): Provider {
  const { http, origin, credentials, retriesMax } = deps;
  const address = parseEcrUrl(origin.origin);
  assert(address !== null && credentials !== null, "an ECR endpoint has an ECR URL and a key");
  const options = { address, credentials, retriesMax };
  let opened: Promise<EcrApi> | undefined;
  let cached: Login | null = null;

  function api(): Promise<EcrApi> {
    opened ??= import("./ecr-api.ts").then(({ createEcrApi }) => createEcrApi(http, options));
    return opened;
  }

  async function logIn(signal: Signal): Answer<Login> {
    if (cached !== null && env.clock.monotonic() < cached.until) return ok(cached);
    const answer = await (await api()).getAuthorization(signal);
    if (!answer.ok) return answer;
    // The URL of the API names no account, so ECR says where the registry is.
    const registry = options.address.account === null ? answer.value.endpoint : origin.origin;
    if (!parseEcrUrl(registry)?.account) {
      throw new IoError("protocol", "ECR returned a registry address outside ECR");
    }
    const until = env.clock.monotonic() + passwordUsedMs;
    cached = { header: `Basic ${answer.value.token}`, registry: new URL(registry), until };
    return ok(cached);
  }

  const send: HttpClient["send"] = async (request) => {
    // Blob downloads are redirected to S3, which must not receive the password.
    if (parseEcrUrl(request.url.origin) === null) return http.send(request);
    const login = await logIn(request.signal);
    if (!login.ok) return responseOf(login.error);
    const { registry, header } = login.value;
    if (![origin.origin, registry.origin].includes(request.url.origin)) return http.send(request);
    const url = new URL(request.url);
    url.host = registry.host;
    const headers = { ...request.headers, authorization: header };
    const response = await http.send({ ...request, url, headers });
    if (response.status === 401 || response.status === 403) cached = null;
    return url.origin === request.url.origin ? response : withLinksTo(request.url, url, response);
  };

  return {
    credentials: null,
    http: { ...http, send },
    listRepositories: async (_parents, signal) => (await api()).listRepositories(signal),
    listDetails: async (name, signal) => (await api()).listDetails(name, signal),
    prepareRepository: async (name, signal) => (await api()).ensureRepository(name, signal),
    deleteTag: async (deletion) => (await api()).deleteTag(deletion),
  };
}

/**
 * ECR's next-page links name the account's host. The client follows links only to the host that it
 * addressed, which may be the API's.
 */
function withLinksTo(addressed: URL, answering: URL, response: HttpResponse): HttpResponse {
  return {
    status: response.status,
    header(name) {
      const value = response.header(name);
      if (name !== "link" || value === null) return value;
      return value.replaceAll(`<${answering.origin}/`, `<${addressed.origin}/`);
    },
    stream: () => response.stream(),
    bytes: (limit) => response.bytes(limit),
    discard: () => response.discard(),
  };
}

/** Presents a failed login as the registry's response, so that callers treat it like any other. */
function responseOf({ status, message }: RemoteFailure): HttpResponse {
  const body = Buffer.from(message);
  return {
    status,
    header: () => null,
    async *stream() {
      yield body;
    },
    bytes: async () => body,
    discard() {},
  };
}
