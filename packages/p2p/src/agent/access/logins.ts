// The agent's own token service. Its token wraps the client's login, if any, and
// source/registry-tokens.ts exchanges that login for a registry token. Nothing is stored.
//
// Runtimes that prefix image names with the agent's address always use it: they request the challenge
// once, at /v2/, before naming a registry. containerd uses it if the agent keeps grants for outages,
// and stargz-snapshotter for its mounts.

import type { IncomingMessage, ServerResponse } from "node:http";
import { isOutage } from "../../source/refusals.ts";
import { identityTokenUser } from "../../source/registry-tokens.ts";
import type { Refusal } from "../../source/source.ts";
import { sendFailure } from "../mirror/replies.ts";

const tokenPath = "/token";
const tokenPrefix = "sampan-agent.";
/** A token is as valid as its login. stargz-snapshotter fails every read after one failed renewal. */
const tokenSeconds = 365 * 86_400;
/** A longer login would give a token that does not fit in the headers of a request. */
const formBytesMax = 8 * 1024;
const hostGrammar = /^[a-zA-Z0-9.:[\]-]{1,260}$/;

export function isTokenRequest(request: IncomingMessage): boolean {
  return request.url?.split("?", 1)[0] === tokenPath;
}

/** Handles /v2/. Any Authorization header passes here; the upstream registry checks it later. */
export function sendBase(request: IncomingMessage, response: ServerResponse): void {
  const { authorization, host = "" } = request.headers;
  const isKnown = authorization !== undefined || !hostGrammar.test(host);
  const challenge = challengeAt(host);
  sendJson(response, isKnown ? 200 : 401, {
    body: isKnown
      ? {}
      : {
          errors: [{ code: "UNAUTHORIZED", message: "authentication required: get a token first" }],
        },
    headers: {
      "docker-distribution-api-version": "registry/2.0",
      ...(isKnown ? {} : { "www-authenticate": challenge }),
    },
  });
}

/**
 * Makes a refusal send the client to the agent's token service, so that the agent gets its login. A
 * client without a token is also challenged during an outage, because its login may have a grant.
 */
export function withOwnChallenge(
  request: IncomingMessage,
  registry: string,
  refusal: Refusal,
): Refusal {
  const { authorization } = request.headers;
  const host = ownHostOf(request, registry);
  if (host === null) return refusal;
  if (authorization === undefined) {
    const mayHelp = refusal.status === 401 || isOutage(refusal);
    return mayHelp ? { ...refusal, status: 401, challenge: challengeAt(host) } : refusal;
  }
  if (refusal.status !== 401 || credentialOf(request) === authorization) return refusal;
  // Without an error, containerd would repeat the request five times.
  return { ...refusal, challenge: `${challengeAt(host)},error="insufficient_scope"` };
}

/**
 * Replaces the challenge of a registry that the agent has only inferred. The client would send that
 * registry's token service a login that may be meant for another.
 */
export function withoutRegistryChallenge(request: IncomingMessage, refusal: Refusal): Refusal {
  const { authorization, host = "" } = request.headers;
  if (refusal.status !== 401) return { ...refusal, challenge: null };
  if (authorization === undefined && hostGrammar.test(host)) {
    return { ...refusal, challenge: challengeAt(host) };
  }
  const message =
    `${refusal.message}; the request names no registry, so the agent may have withheld its login: ` +
    "add the header X-Dragonfly-Registry to the client's mirror, as `sampan agent setup` does";
  return { status: 403, challenge: null, message };
}

/** Returns null if the agent is the client's HTTP proxy. A URL would then name the registry, without TLS. */
export function ownHostOf({ headers }: IncomingMessage, registry: string): string | null {
  const { host = "" } = headers;
  return hostGrammar.test(host) && host.toLowerCase() !== registry.toLowerCase() ? host : null;
}

function challengeAt(host: string): string {
  return `Bearer realm="http://${host}${tokenPath}",service="sampan-agent"`;
}

/** Handles Docker's token specification: a GET with or without Basic credentials, or OAuth 2's POST. */
export async function sendToken(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const login =
    request.method === "POST" ? await readForm(request) : (request.headers.authorization ?? "");
  if (login === null) {
    const message = `expected a form of at most ${formBytesMax} bytes with a password or a refresh token`;
    sendFailure(response, { error: "unsupported", status: 400, message });
    return;
  }
  const token = `${tokenPrefix}${Buffer.from(login).toString("base64url")}`;
  const body = { token, access_token: token, expires_in: tokenSeconds };
  sendJson(response, 200, { body, headers: { "cache-control": "no-store" } });
}

/** Returns the form's login as a Basic Authorization value, or null if it has none. */
async function readForm(request: IncomingMessage): Promise<string | null> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of request) {
    bytes += part.length;
    if (bytes <= formBytesMax) parts.push(part);
  }
  const form = new URLSearchParams(Buffer.concat(parts).toString());
  const isRefresh = form.get("grant_type") === "refresh_token";
  const username = isRefresh ? identityTokenUser : form.get("username");
  const secret = form.get(isRefresh ? "refresh_token" : "password");
  if (bytes > formBytesMax || !username || secret === null) return null;
  return `Basic ${Buffer.from(`${username}:${secret}`).toString("base64")}`;
}

/** Returns the Authorization value to send upstream, or an empty string for anonymous access. */
export function credentialOf(request: IncomingMessage): string {
  const { authorization = "" } = request.headers;
  const [, login] = /^Bearer sampan-agent\.([\w-]*)$/i.exec(authorization) ?? [];
  return login === undefined ? authorization : Buffer.from(login, "base64url").toString();
}

interface Answer {
  readonly body: object;
  readonly headers: Readonly<Record<string, string>>;
}

function sendJson(response: ServerResponse, status: number, { body, headers }: Answer): void {
  const text = JSON.stringify(body);
  response.writeHead(status, {
    "content-type": "application/json",
    "content-length": Buffer.byteLength(text),
    ...headers,
  });
  response.end(text);
}
