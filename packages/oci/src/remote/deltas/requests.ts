// The client of the delta extension (model/deltas.ts). A refusal is returned as null or false, because
// the remedy is always the same: transfer the whole blob.

import { deltaBytesMax } from "@sampan/delta/choice";
import type { Env } from "@sampan/env";
import {
  type DeltaBases,
  type Digest,
  deltaBasesPath,
  deltaFormat,
  deltaPath,
  deltasHeader,
  deltaWaitMsMax,
  parseDeltaBases,
} from "../../model/index.ts";
import { headBlob, type RemoteBlob } from "../distribution/blobs.ts";
import type { HttpBody, HttpClient } from "../http-client.ts";
import { type RepositoryEndpoint, repositoryScope, repositoryUrl } from "../requests/endpoint.ts";

export interface DeltaPair {
  /** The blob that the delta rebuilds. */
  readonly digest: Digest;
  readonly size: number;
  readonly base: Digest;
}

export interface RemoteDelta extends RemoteBlob {
  discard(): void;
}

export interface RemoteDeltas {
  /** Returns true if the registry has announced the extension. It sends no request. */
  isOffered(): boolean;
  listBases(digest: Digest, signal?: AbortSignal): Promise<DeltaBases | null>;
  /** Waits up to `waitMs` for the registry to make the delta. Its content is not verified. */
  get(pair: DeltaPair, waitMs: number, signal?: AbortSignal): Promise<RemoteDelta | null>;
  /** Returns true once the registry has rebuilt, verified and stored the blob. */
  put(pair: DeltaPair, delta: HttpBody, signal?: AbortSignal): Promise<boolean>;
  /** Sends up to `linkProbeBytes` of the blob, which the registry discards. */
  probe(digest: Digest, body: HttpBody, signal?: AbortSignal): Promise<boolean>;
}

const basesBytesMax = 16 * 1024;
/** A rebuild that is slower than this has hung. */
const rebuiltBytesPerMsMin = 1_000;
const octets = { "content-type": "application/octet-stream" };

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
  env: Env,
  endpoint: RepositoryEndpoint,
  isOffered: () => boolean,
): RemoteDeltas {
  async function read(path: string, signal: AbortSignal | undefined) {
    const url = repositoryUrl(endpoint, path);
    const scope = repositoryScope(endpoint, "pull");
    const expect = [200, 202];
    const answer = await endpoint.exchange({ method: "GET", url, scope, signal, expect });
    return answer.ok ? answer.value : null;
  }

  /** Returns the status of a success, or null. */
  async function write(
    method: "PUT" | "POST",
    path: string,
    body: HttpBody,
    signal: AbortSignal | undefined,
  ): Promise<number | null> {
    const url = repositoryUrl(endpoint, path);
    const scope = repositoryScope(endpoint, "pull,push");
    const request = { method, url, scope, headers: octets, body, signal };
    const answer = await endpoint.exchange({ ...request, expect: [201, 202, 204] });
    if (!answer.ok) return null;
    answer.value.discard();
    return answer.value.status;
  }

  return {
    isOffered,
    async listBases(digest, signal) {
      const response = await read(deltaBasesPath(digest), signal);
      return response && parseDeltaBases(await response.bytes(basesBytesMax));
    },
    async get({ digest, size, base }, waitMs, signal) {
      for (let leftMs = Math.max(0, Math.floor(waitMs)); ; leftMs -= deltaWaitMsMax) {
        const wait = Math.min(leftMs, deltaWaitMsMax);
        const response = await read(`${deltaPath(digest, base)}&wait=${wait}`, signal);
        if (response === null) return null;
        const bytes = Number(response.header("content-length"));
        if (response.status === 200 && bytes > 0 && bytes <= deltaBytesMax(size))
          return { bytes, stream: response.stream(), discard: () => response.discard() };
        response.discard();
        if (response.status === 200 || leftMs <= deltaWaitMsMax) return null;
      }
    },
    async put({ digest, size, base }, delta, signal) {
      const path = `${deltaPath(digest, base)}&size=${size}`;
      let status = await write("PUT", path, delta, signal);
      if (status !== 202) return status === 201;
      const untilMs = env.clock.monotonic() + size / rebuiltBytesPerMsMin;
      while (status === 202 && env.clock.monotonic() < untilMs)
        status = await write("PUT", path, { bytes: 0, async *open() {} }, signal);
      // The rebuild may have ended between two requests.
      return status === 201 || (await headBlob(endpoint, digest, signal)).ok;
    },
    probe: async (digest, body, signal) =>
      (await write("POST", `_sampan/probe/${digest}`, body, signal)) !== null,
  };
}
