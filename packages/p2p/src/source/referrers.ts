// Reads a page of referrers from a registry's response (OCI distribution-spec, end-12). The page stays as
// it is: no digest names it, so only its client can judge it.

import { err, IoError, ok, type Result } from "@sampan/env";
import { bareMediaType, isMediaType, manifestBytesMax } from "@sampan/oci/model";
import { type HttpResponse, hasManifestShape, parseNextLink } from "@sampan/oci/remote";
import type { SourceResponse } from "./refusals.ts";
import { webPageOutage } from "./registry-responses.ts";
import type { FoundReferrers, ReferrersRequest, Refusal, Source } from "./source.ts";

/** The limit on a query, which holds the filter and the position in the list. */
export const referrersQueryCharsMax = 4_096;

/** A source without `referrers` refuses as a registry without that API does. */
export async function askForReferrers(
  source: Pick<Source, "referrers">,
  wanted: ReferrersRequest,
  signal: AbortSignal,
): Promise<Result<FoundReferrers, Refusal>> {
  const found = await source.referrers?.(wanted, signal);
  return found ?? err({ status: 404, challenge: null, message: "the source lists no referrers" });
}

/** Returns the query in ASCII and without `ns`, which would select another registry behind a mirror. */
export function referrersQueryOf(search: string): string {
  const parameters = new URLSearchParams(search);
  parameters.delete("ns");
  return parameters.toString();
}

/** Reads a response with status 200. */
export async function readReferrersPage(
  response: HttpResponse,
  wanted: ReferrersRequest,
): Promise<SourceResponse<FoundReferrers>> {
  const content = await response.bytes(manifestBytesMax);
  if (!hasManifestShape(content)) return webPageOutage(wanted, "a list of referrers");
  const link = parseNextLink(response.header("link"));
  // Only the link's query is used, so that no registry can send a client's login elsewhere.
  const nextQuery = referrersQueryOf(/\?([^#]*)/.exec(link ?? "")?.[1] ?? "");
  if (link !== null && (nextQuery === "" || nextQuery.length > referrersQueryCharsMax)) {
    throw new IoError(
      "protocol",
      `cannot follow the link of ${wanted.registry} to its next page of referrers`,
    );
  }
  const type = bareMediaType(response.header("content-type") ?? "");
  return ok({
    mediaType: isMediaType(type) ? type : "application/octet-stream",
    isFiltered: /\bartifactType\b/.test(response.header("oci-filters-applied") ?? ""),
    nextQuery,
    content,
  });
}
