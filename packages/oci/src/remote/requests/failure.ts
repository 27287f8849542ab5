// Classifies a registry's error responses. A 4xx status is returned as a value; a broken or
// unreachable registry causes an IoError.

import { IoError } from "@sampan/env";
import type { ErrorEntry } from "../../model/index.ts";
import { parseErrorBody, parseTagVersion, tagVersionHeader } from "../../model/index.ts";
import type { HttpResponse } from "../http-client.ts";
import { effectiveStatus, parseAnnouncedWait } from "./announced-wait.ts";

export interface RemoteFailure {
  readonly code:
    | "not-found"
    /** No credentials were given, or they were refused. */
    | "unauthorized"
    /** The credentials are valid but lack the permission. */
    | "denied"
    | "too-many-requests"
    /** Any other status from 400 to 499; `errors` has the details. */
    | "refused";
  readonly status: number;
  /** As the registry sent them; empty after a HEAD. */
  readonly errors: readonly ErrorEntry[];
  readonly message: string;
  /** The wait that the response announces. */
  readonly retryAfterMs: number | null;
  /** Set if a Sampan reports the tag's tombstone, which it need not do (tag-versions.ts). */
  readonly tombstoneVersion?: number;
}

/** Returns true if the registry refuses the image itself, by a pull policy or a block. */
export function isImageDenied({ status }: { readonly status?: number }): boolean {
  return status === 412 || status === 451;
}

export const errorBodyBytesMax = 64 * 1024;
const plainCharsMax = 200;

const codes: Readonly<Record<number, RemoteFailure["code"]>> = {
  401: "unauthorized",
  403: "denied",
  404: "not-found",
  429: "too-many-requests",
};

/**
 * Consumes the body. Throws IoError `server-error` for 5xx and `protocol` for a status below 400.
 */
export async function readFailure(response: HttpResponse, what: string): Promise<RemoteFailure> {
  const status = effectiveStatus(response);
  const body = await response.bytes(errorBodyBytesMax);
  const text = Buffer.from(body).toString("utf8");
  const errors = parseErrorBody(text);
  const isText = /^(?:$|text\/plain)/.test(response.header("content-type") ?? "");
  const plain = errors.length === 0 && isText ? firstLine(text) : "";
  const said = errors.map((error) => `${error.code}: ${error.message}`).join("; ") || plain;
  const message = `${what} returned ${response.status}${said === "" ? "" : ` (${said})`}`;
  if (status >= 500) throw new IoError("server-error", message);
  if (status < 400) throw new IoError("protocol", message);
  const tombstoneVersion = parseTagVersion(response.header(tagVersionHeader) ?? "");
  return {
    code: codes[status] ?? "refused",
    status,
    errors,
    message,
    retryAfterMs: parseAnnouncedWait(response),
    ...(status === 404 && tombstoneVersion !== null && { tombstoneVersion }),
  };
}

/** Extracts the plain-text message of a proxy or another server that is not a registry. */
function firstLine(text: string): string {
  return (text.trim().split(/[\r\n]/, 1)[0] ?? "").slice(0, plainCharsMax);
}
