// The client of the delta extension (model/deltas.ts). A refusal is returned as a text for the log, because
// the remedy is always the same: transfer the whole blob.

import { err, ok, type Result } from "@sampan/env";
import {
  type DeltaBases,
  type Digest,
  deltaBasesBytesMax,
  deltaBasesPath,
  deltaFormat,
  deltaPath,
  deltasHeader,
  deltaWaitMsMax,
  parseDeltaBases,
} from "../../model/index.ts";
import { headBlob } from "../distribution/blobs.ts";
import type { HttpBody, HttpClient, HttpResponse } from "../http-client.ts";
import { type RepositoryEndpoint, repositoryScope, repositoryUrl } from "../requests/endpoint.ts";
import type { RemoteFailure } from "../requests/failure.ts";
import { poll, pollDelta, type RemoteDelta } from "./polling.ts";

export interface DeltaPair {
  /** The blob that the delta rebuilds. */
  readonly digest: Digest;
  readonly size: number;
  readonly base: Digest;
}

export interface RemoteDeltas {
  /** Returns true if the registry has announced the extension. It sends no request. */
  isOffered(): boolean;
  listBases(digest: Digest, signal?: AbortSignal): Promise<Result<DeltaBases, string>>;
  /** Waits up to `waitMs` for the registry to make the delta. Its content is not verified. */
  get(pair: DeltaPair, waitMs: number, signal?: AbortSignal): Promise<Result<RemoteDelta, string>>;
  /** Succeeds once the registry has rebuilt, verified and stored the blob. */
  put(pair: DeltaPair, delta: HttpBody, signal?: AbortSignal): Promise<Result<null, string>>;
  /** Sends up to `linkProbeBytes` of the blob, which the registry discards. */
  probe(digest: Digest, body: HttpBody, signal?: AbortSignal): Promise<boolean>;
}

type Answer = Promise<Result<HttpResponse, RemoteFailure>>;

/** A rebuild that is slower than this has hung. */
const rebuiltBytesPerMsMin = 1_000;
const octets = { "content-type": "application/octet-stream" };
const noBody: HttpBody = { bytes: 0, async *open() {} };

/** Reads the announcement from the responses to manifest reads, which precede every transfer. */
export function watchDeltaOffer(http: HttpClient): HttpClient & Pick<RemoteDeltas, "isOffered"> {
  let isOffered = false;
  return {
    isOffered: () => isOffered,
    close: () => http.close(),
    async send(request) {
      const response = await http.send(request);
      if (response.header(deltasHeader) === deltaFormat) isOffered = true;
      else if (response.status === 200 && request.url.pathname.includes("/manifests/"))
        isOffered = false;
      return response;
    },
  };
}

export function createRemoteDeltas(
  endpoint: RepositoryEndpoint,
  isOffered: () => boolean,
): RemoteDeltas {
  function read(path: string, signal: AbortSignal | undefined): Answer {
    const url = repositoryUrl(endpoint, path);
    const scope = repositoryScope(endpoint, "pull");
    return endpoint.exchange({ method: "GET", url, scope, signal, expect: [200, 202] });
  }

  /** Both writes are idempotent: a probe is discarded, and a blob is addressed by its digest. */
  function write(
    method: "PUT" | "POST",
    path: string,
    body: HttpBody,
    signal: AbortSignal | undefined,
  ): Answer {
    const url = repositoryUrl(endpoint, path);
    const scope = repositoryScope(endpoint, "pull,push");
    const request = { method, url, scope, headers: octets, body, signal, repeatable: true };
    return endpoint.exchange({ ...request, expect: [201, 202, 204] });
  }

  return {
    isOffered,
    async listBases(digest, signal) {
      const answer = await read(deltaBasesPath(digest), signal);
      if (!answer.ok) return err(answer.error.message);
      const bases = parseDeltaBases(await answer.value.bytes(deltaBasesBytesMax));
      return bases === null ? err("the source's list of bases is malformed") : ok(bases);
    },
    get: ({ digest, size, base }, waitMs, signal) =>
      pollDelta(size, {
        waitMs,
        requestWaitMsMax: deltaWaitMsMax,
        ask: (wait) => read(`${deltaPath(digest, base)}&wait=${wait}`, signal),
      }),
    async put({ digest, size, base }, delta, signal) {
      const path = `${deltaPath(digest, base)}&size=${size}`;
      const unsent = [delta];
      const answer = await poll({
        waitMs: deltaWaitMsMax + size / rebuiltBytesPerMsMin,
        requestWaitMsMax: deltaWaitMsMax,
        ask: () => write("PUT", path, unsent.pop() ?? noBody, signal),
      });
      if (answer.ok) answer.value.discard();
      if (answer.ok && answer.value.status === 201) return ok(null);
      // The rebuild may have ended between two requests.
      if ((await headBlob(endpoint, digest, signal)).ok) return ok(null);
      return answer.ok ? err("the target has not stored the blob") : answer;
    },
    async probe(digest, body, signal) {
      const answer = await write("POST", `_sampan/probe/${digest}`, body, signal);
      if (answer.ok) answer.value.discard();
      return answer.ok;
    },
  };
}
