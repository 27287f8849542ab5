// Identifies a management API caller by the `Authorization` header, or else by a browser session.

import { err, ok, type Result } from "@sampan/env";
import { isOllamaSignature } from "@sampan/oci/model";
import type { FastifyRequest } from "fastify";
import { clientAddressOf, noteUserOf } from "../../base/index.ts";
import type { Identity } from "../auth/auth.ts";
import { formChallenge } from "../auth/challenge.ts";
import { actorOf, onlyRepositoryOf } from "../auth/identity.ts";
import { csrfTokenOf, isCsrfToken, sessionIn } from "../auth/sessions.ts";
import { authFailed, csrfHeader, failed } from "./failure.ts";
import type { ApiReply, Context, Route } from "./route.ts";

/**
 * `isRevalidation` marks the recheck of a streaming response, which does not extend the session.
 */
export async function identifyCaller(
  context: Context,
  request: FastifyRequest,
  {
    isRevalidation,
    identify,
  }: { readonly isRevalidation: boolean; readonly identify: Route["identify"] },
): Promise<Result<Identity, ApiReply>> {
  const { headers } = request;
  const noteUser = noteUserOf(request.raw);
  const secret = sessionOf(request);
  if (secret !== null && context.auth.mode === "token") {
    // Harbor's portal polls in the background, which must not keep a session alive forever.
    const isUse = !isRevalidation && headers["x-harbor-no-session-renewal"] === undefined;
    const identity = await context.auth.sessions.identify(secret, isUse);
    if (identity !== null) {
      noteUser?.(actorOf(identity));
      return isGuarded(request, secret) ? ok(identity) : err(unguarded);
    }
  }
  const own = identify === undefined ? null : await identify(headers.authorization ?? "");
  if (own !== null) {
    noteUser?.(actorOf(own));
    return ok(own);
  }
  const isForToken = request.routeOptions.url === "/service/token";
  // Ollama's signature is no login here, so it gets an anonymous token and counts as no failed login.
  const isSigned = isForToken && isOllamaSignature(headers.authorization ?? "");
  const identified = await context.auth.identify({
    authorization: isSigned ? null : (headers.authorization ?? null),
    clientAddress: clientAddressOf(request.raw),
    noteUser,
  });
  if (!identified.ok) return err(authFailed(identified.error));
  // A scanner or a preheat provider needs the token service, and nothing else outside /v2/.
  const isConfined = onlyRepositoryOf(identified.value) !== null;
  if (!isConfined || isForToken) return identified;
  return err(failed("forbidden", "this credential can only pull from its repository"));
}

/** The session cookie is ignored if the request has an `Authorization` header. */
function sessionOf({ headers }: FastifyRequest): string | null {
  return headers.authorization === undefined ? sessionIn(headers.cookie) : null;
}

/** Checks the CSRF token, because the browser also adds the cookie to cross-site requests. */
function isGuarded({ method, headers }: FastifyRequest, secret: string): boolean {
  if (method === "GET" || method === "HEAD") return true;
  return isCsrfToken(String(headers[csrfHeader.toLowerCase()] ?? ""), secret);
}

const unguarded = failed(
  "forbidden",
  `CSRF token missing or invalid; send the ${csrfHeader} header of the previous response`,
);

/**
 * Returns the response's headers, plus the CSRF token for a session and the challenge for a page's
 * script.
 */
export function headersFor(
  request: FastifyRequest,
  { status, headers }: Pick<ApiReply, "status" | "headers">,
): Readonly<Record<string, string>> {
  const secret = sessionOf(request);
  const { "sec-fetch-site": site, "sec-fetch-mode": mode } = request.headers;
  // A `Basic` challenge would make the browser show its own password dialog over the page.
  // Over plain HTTP, browsers send no Sec-Fetch headers, so the portal also sends X-Requested-With.
  const isMarked = request.headers["x-requested-with"] !== undefined;
  const isScript = status === 401 && (isMarked || (site !== undefined && mode !== "navigate"));
  return {
    ...(secret === null ? {} : { [csrfHeader]: csrfTokenOf(secret) }),
    ...headers,
    ...(isScript ? { "WWW-Authenticate": formChallenge } : {}),
  };
}
