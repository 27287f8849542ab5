// An extension of /v2/ that moves a blob as its difference from an earlier one, the base (ADR 0077).
//
//   GET  _sampan/bases/DIGEST                       the blob's size, and the layers that it probably replaced
//   GET  _sampan/deltas/DIGEST?base=DIGEST&wait=MS  200 with the delta, 202 if it is not ready, or 404
//   PUT  _sampan/deltas/DIGEST?base=DIGEST&size=N   rebuilds and stores the blob: 201, or 202 if that takes
//                                                   long. The same request without a body then waits again.
//   POST _sampan/probe/DIGEST                       discards its body, with which the client times the link
//
// Both blobs are in the request's repository, so one permission covers them. A delta is sent only from one
// of the listed bases.

import { type Digest, parseDigest } from "./digest.ts";

/** A registry with the extension sends this header to Sampan's clients. Its value is the delta format. */
export const deltasHeader = "sampan-deltas";
export const deltaFormat = "1";

export const deltaBasesMax = 8;
/** The limit on a response that lists them. */
export const deltaBasesBytesMax = 16 * 1024;
/** A request waits no longer than this, so that no proxy takes it for a stalled one. */
export const deltaWaitMsMax = 20_000;
/** Nobody waits for the delta of layers whose starts have less than this share in common. */
export const resemblanceMin = 0.1;
/** A little more than a link meter needs for its first estimate. */
export const linkProbeBytes = 1088 * 1024;

export interface DeltaBase {
  readonly digest: Digest;
  readonly size: number;
}

export interface DeltaBases {
  /** The size of the blob itself. */
  readonly size: number;
  /** The likeliest is first. */
  readonly bases: readonly DeltaBase[];
}

/** The path after the repository. */
export function deltaBasesPath(digest: Digest): string {
  return `_sampan/bases/${digest}`;
}

/** The path after the repository, with a query to which further parameters can be appended. */
export function deltaPath(digest: Digest, base: Digest): string {
  return `_sampan/deltas/${digest}?base=${base}`;
}

/** Returns null if the body has another format. */
export function parseDeltaBases(body: Uint8Array): DeltaBases | null {
  let parsed: { readonly size?: unknown; readonly bases?: unknown } | null;
  try {
    parsed = JSON.parse(new TextDecoder().decode(body));
  } catch {
    return null;
  }
  if (!isSize(parsed?.size) || !Array.isArray(parsed.bases)) return null;
  const bases: DeltaBase[] = [];
  for (const entry of parsed.bases.slice(0, deltaBasesMax)) {
    const digest = parseDigest(typeof entry?.digest === "string" ? entry.digest : "");
    if (!digest.ok || !isSize(entry.size)) return null;
    bases.push({ digest: digest.value, size: entry.size });
  }
  return { size: parsed.size, bases };
}

function isSize(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}
