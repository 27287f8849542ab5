// Parses a registry's HTTP responses into content, or a failure with its cause. Status 200 alone proves
// nothing, because a maintenance or login page has it too.

import { err, IoError, ok } from "@sampan/env";
import { loginRequiredHeader, parseErrorBody, probeHeader } from "@sampan/oci/model";
import {
  type BlobBody,
  describeWebPage,
  type HttpResponse,
  hasPageMediaType,
  openBlobBody,
  webPageBytesMax,
} from "@sampan/oci/remote";
import { type BlobRequest, inlineBytesMax } from "../wire/messages.ts";
import { statusAndWait } from "./http-refusal.ts";
import {
  causeOfStatus,
  type SourceFailure,
  type SourceResponse,
  sourceFailure,
} from "./refusals.ts";
import type { TokenFailure } from "./registry-tokens.ts";
import type { Caller } from "./source.ts";

interface RegistryRequest {
  readonly method: "GET" | "HEAD";
  readonly of: Pick<BlobRequest, "registry" | "repository" | "credential">;
  /** The path after the repository, such as `blobs/sha256:…`. */
  readonly path: string;
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  /** Sees every response, including redirects. */
  readonly onResponse?: (response: HttpResponse) => void;
}

export type Ask = (question: RegistryRequest) => Promise<SourceResponse<HttpResponse>>;

/** Maximum size of an error body that is parsed for its message. */
const refusalBytesMax = 64 * 1024;
const messageCharsMax = 1_000;

/**
 * A refusal is the registry's only if it has a registry's header or error body. Any other may come from a
 * proxy, a gateway, a CDN or an object store.
 */
export async function readRefusal(response: HttpResponse, isHead = false): Promise<SourceFailure> {
  const head = { ...statusAndWait(response), challenge: response.header("www-authenticate") };
  const body = Buffer.from(await response.bytes(refusalBytesMax)).toString("utf8");
  const errors = parseErrorBody(body).map(({ code, message }) => `${code}: ${message}`);
  const needsLogin = head.status === 401 && response.header(loginRequiredHeader) !== null;
  const cause = needsLogin ? "login-required" : causeOfStatus(head.status);
  const hasHeader =
    head.challenge !== null || response.header("docker-distribution-api-version") !== null;
  if (cause === "outage" || hasHeader || errors.length > 0) {
    const message = errors.join("; ") || `the registry returned HTTP ${response.status}`;
    const failure = { ...head, cause, message: message.slice(0, messageCharsMax) };
    const miss = response.header(probeHeader);
    return miss === "absent" || miss === "upstream-failed" ? { ...failure, miss } : failure;
  }
  const what = `HTTP ${response.status}${isHead ? " to a HEAD request" : ""}`;
  const message = `${what}, possibly from a proxy or a redirect target`;
  return { ...head, cause: isHead ? "unconfirmed" : "outage", message };
}

/** Returns the registry's refusal with the token service's reason. */
export function tokenRefusal(
  { isRateLimited, message, refused }: TokenFailure,
  given: SourceFailure,
): SourceFailure {
  if (refused === "repository")
    return { ...given, message: given.message || "the token service has denied access" };
  const reason = refused === "login" ? "has refused the login" : "is unavailable";
  return {
    ...given,
    ...(isRateLimited && { isTokenRateLimited: true }),
    cause: refused === "login" ? "wrong-login" : "outage",
    message: `the token service ${reason}: ${message}`.slice(0, messageCharsMax),
  };
}

/** Parses a response that should contain the whole blob. */
export async function readWholeBlob(
  response: HttpResponse,
  wanted: BlobRequest,
): Promise<SourceResponse<BlobBody>> {
  if (response.status !== 200) return err(await readRefusal(response));
  const checkedBytesMax = hasPageMediaType(response) ? webPageBytesMax : inlineBytesMax;
  const body = await openBlobBody(response, wanted.digest, checkedBytesMax);
  return body === null ? webPageOutage(wanted, `the blob with digest ${wanted.digest}`) : ok(body);
}

export function protocol(of: Pick<BlobRequest, "registry" | "repository">, what: string): IoError {
  return new IoError("protocol", `invalid response from ${of.registry}/${of.repository}: ${what}`);
}

export function webPageOutage({ registry }: Caller, expected: string): SourceResponse<never> {
  return err(sourceFailure("outage", 502, describeWebPage(registry, expected)));
}
