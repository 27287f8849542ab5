// Sampan's extension `POST /v2/NAME/_sampan/estargz/DIGEST`, which asks the registry to make the eStargz copy
// of an image. A registry trusts only its own copies, so replication sends this request and not the layers.
// It needs the right to push. The answer is 202 with `Sampan-Copy-Of: DIGEST`, also if nothing is queued.

import { ok, type Result } from "@sampan/env";
import { copyOfHeader, type Digest } from "../../model/index.ts";
import { type RepositoryEndpoint, repositoryScope, repositoryUrl } from "../requests/endpoint.ts";
import type { RemoteFailure } from "../requests/failure.ts";

/** Returns false if the registry does not know the request. */
export async function requestConversion(
  endpoint: RepositoryEndpoint,
  digest: Digest,
  signal: AbortSignal | undefined,
): Promise<Result<boolean, RemoteFailure>> {
  const answer = await endpoint.exchange({
    method: "POST",
    url: repositoryUrl(endpoint, `_sampan/estargz/${digest}`),
    scope: repositoryScope(endpoint, "pull,push"),
    repeatable: true,
    signal,
    // A web server may answer an unknown path with its start page.
    expect: [200, 202],
  });
  if (!answer.ok) return answer.error.code === "too-many-requests" ? answer : ok(false);
  answer.value.discard();
  return ok(answer.value.header(copyOfHeader) === digest);
}
