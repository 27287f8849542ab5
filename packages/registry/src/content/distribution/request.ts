// A /v2/ request as handlers see it, without sockets. The HTTP edge builds one from each message,
// and a simulation can construct them directly.

import type { IncomingHttpHeaders } from "node:http";
import { probeHeader, type RepositoryName } from "@sampan/oci/model";
import type { Identity } from "../../access/index.ts";
import type { NoteUser } from "../../base/index.ts";

export interface DistributionRequest {
  readonly method: string;
  /** As it was sent, without the query. */
  readonly path: string;
  /** As it was sent, without the question mark; empty when there is none. */
  readonly query: string;
  /** Names in lower case. */
  readonly headers: IncomingHttpHeaders;
  /** The scheme, host and port at which the client reaches the registry, or empty if unknown. */
  readonly origin: string;
  /** The address that a trusted proxy reported, or else the connection's peer, or null. */
  readonly clientAddress: string | null;
  /** Reports the user to the access log, if that is on. */
  readonly noteUser?: NoteUser | undefined;
  readonly body: RequestBody;
}

/**
 * The request body. It is pushed rather than pulled, which avoids a promise per chunk. The HTTP
 * edge discards a body that is never drained.
 */
export interface RequestBody {
  /** The `Content-Length`: 0 without a body, or null for a chunked body. */
  readonly bytes: number | null;
  /**
   * Passes every chunk to `take`, which must copy what it needs before it returns or its promise
   * settles. Returning a promise applies backpressure. Rejects with the error of `take`, or with an
   * `IoError`: `aborted` (the client disconnected) or `stalled` (it stopped sending).
   */
  drain(take: TakeChunk): Promise<void>;
}

export type TakeChunk = (chunk: Uint8Array) => Promise<void> | null;

/** An authorized request on a repository. */
export interface Call {
  readonly request: DistributionRequest;
  readonly repository: RepositoryName;
  /** The last path parameter (a reference, digest or upload id), decoded but not parsed. */
  readonly argument: string;
  readonly identity: Identity;
}

/** Returns a changed copy. A spread would lose the fields that the HTTP edge computes on demand. */
export function requestWith(
  request: DistributionRequest,
  changes: Partial<DistributionRequest>,
): DistributionRequest {
  const { method, path, query, headers, origin, clientAddress, noteUser, body } = request;
  return { method, path, query, headers, origin, clientAddress, noteUser, body, ...changes };
}

/** Returns the query parameters. Handlers ignore unknown ones. */
export function queryOf(request: DistributionRequest): URLSearchParams {
  return new URLSearchParams(request.query);
}

/** Returns a single-valued header; if it was repeated, the first value. */
export function headerOf(request: DistributionRequest, name: string): string | null {
  const value = request.headers[name];
  if (value === undefined) return null;
  return typeof value === "string" ? value : (value[0] ?? null);
}

/** Returns true for a supernode's periodic check that a repository is still public. */
export function isProbe(request: DistributionRequest): boolean {
  return request.method === "HEAD" && headerOf(request, probeHeader) !== null;
}
