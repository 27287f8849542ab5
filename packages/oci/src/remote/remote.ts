// A client for any registry that implements the OCI distribution specification. Rejections are
// returned as values. An unreachable or broken registry causes an IoError: `unreachable`,
// `stalled`, `interrupted`, `server-error`, `too-large`, `protocol` or `corrupt`.

import type { Env, Result } from "@sampan/env";
import type { Digest, Reference, RepositoryName, Tag } from "../model/index.ts";
import type { TlsOptions } from "./connections/tls-settings.ts";
import { createRemoteDeltas, type RemoteDeltas, watchDeltaOffer } from "./deltas/requests.ts";
import type { GetBlobOptions, RemoteBlob } from "./distribution/blobs.ts";
import { deleteBlob, getBlob, headBlob } from "./distribution/blobs.ts";
import { requestConversion } from "./distribution/conversion.ts";
import type { ListOptions } from "./distribution/lists.ts";
import { listRepositories, listTags, ping } from "./distribution/lists.ts";
import type { ManifestContent, ManifestHead, RemoteManifest } from "./distribution/manifests.ts";
import {
  deleteManifest,
  getManifest,
  headManifest,
  putManifest,
} from "./distribution/manifests.ts";
import type { PushOptions, PushOutcome } from "./distribution/push.ts";
import { pushBlob } from "./distribution/push.ts";
import type { Referrers, ReferrersOptions } from "./distribution/referrers.ts";
import { listReferrers } from "./distribution/referrers.ts";
import type { BlobSource, ChunkedOptions } from "./distribution/uploads.ts";
import { putBlob, putBlobChunked } from "./distribution/uploads.ts";
import { createHttpClient, type HttpClient } from "./http-client.ts";
import type { Credentials } from "./requests/authorization.ts";
import { createAuthorization } from "./requests/authorization.ts";
import { inNamespace } from "./requests/endpoint.ts";
import { createExchange } from "./requests/exchange.ts";
import type { RemoteFailure } from "./requests/failure.ts";
import { retriesDefault } from "./requests/retries.ts";
import type { TagWriteOptions } from "./tag-versions.ts";

export interface RemoteOptions extends TlsOptions {
  /** The URL that `/v2/` is appended to: `https://registry.example`, with or without a path. */
  readonly registry: URL;
  /** A transfer fails after this long without progress. Its total time is unlimited. */
  readonly stallMs: number;
  readonly connectionsMax: number;
  /**
   * The number of retries after 429 (honouring `Retry-After`), 502, 503, 504 or a broken
   * connection. Defaults to 5. Writes that might be applied twice are not retried.
   */
  readonly retriesMax?: number;
  /** The User-Agent header of requests to the registry. Defaults to `sampan/VERSION`. */
  readonly userAgent?: string;
  /** Further headers of requests to the registry, with lowercase names. */
  readonly headers?: Readonly<Record<string, string>>;
  /** False if the token service rejects the action `delete`. By default, that is detected. */
  readonly hasDeleteAction?: boolean | undefined;
}

export interface RemoteDeps {
  /** Null for anonymous access. */
  readonly credentials: Credentials | null;
  /** Sends the requests. By default, a client of the network with the given options. */
  readonly http?: HttpClient;
}

export interface Remote {
  /** Checks that the registry exists and accepts the credentials. */
  ping(signal?: AbortSignal): Promise<Result<null, RemoteFailure>>;
  /**
   * Fetches all pages of the catalog. A registry may deny access or list only some repositories.
   */
  listRepositories(options?: ListOptions): Promise<Result<RepositoryName[], RemoteFailure>>;
  /**
   * If the registry mirrors several hosts, `namespace` names one of them, as containerd's `ns` does.
   * `cache` is sent as `cacheHeader` when a manifest is read.
   */
  repository(name: RepositoryName, namespace?: string, cache?: string): RemoteRepository;
  /** Closes the pooled connections. */
  close(): void;
}

export interface RemoteRepository {
  /** Absent if the repository is not a registry's. */
  readonly deltas?: RemoteDeltas | undefined;
  /** Verifies the bytes against the requested digest, or the one that the registry returns. */
  getManifest(
    reference: Reference,
    signal?: AbortSignal,
  ): Promise<Result<RemoteManifest, RemoteFailure>>;
  /** With `report`, the request also reports a pull that a cache has served. */
  headManifest(
    reference: Reference,
    signal?: AbortSignal,
    report?: { readonly pulledAgoMs: number },
  ): Promise<Result<ManifestHead, RemoteFailure>>;
  putManifest(
    reference: Reference,
    manifest: ManifestContent,
    signal?: AbortSignal,
    options?: TagWriteOptions,
  ): Promise<Result<Digest, RemoteFailure>>;
  deleteManifest(
    reference: Reference,
    signal?: AbortSignal,
    options?: TagWriteOptions,
  ): Promise<Result<null, RemoteFailure>>;
  /** Returns the size in bytes. */
  headBlob(digest: Digest, signal?: AbortSignal): Promise<Result<number, RemoteFailure>>;
  /**
   * Resumes an interrupted download with a range request. The stream throws IoError `corrupt` if a
   * complete blob does not match its digest, and `refused` if the registry rejects the resumption.
   */
  getBlob(digest: Digest, options?: GetBlobOptions): Promise<Result<RemoteBlob, RemoteFailure>>;
  deleteBlob(digest: Digest, signal?: AbortSignal): Promise<Result<null, RemoteFailure>>;
  /** Uploads the blob in a single request. */
  putBlob(
    digest: Digest,
    source: BlobSource,
    signal?: AbortSignal,
  ): Promise<Result<null, RemoteFailure>>;
  /** Uploads the blob in chunks. After a network failure it resumes from the registry's offset. */
  putBlobChunked(
    digest: Digest,
    source: BlobSource,
    options: ChunkedOptions,
  ): Promise<Result<null, RemoteFailure>>;
  /**
   * Pushes in the cheapest way available: a mount, a single request, or a resumable stream. The
   * registry verifies the digest. A failed upload is cancelled, unless `sessions` can resume it.
   */
  pushBlob(
    digest: Digest,
    source: BlobSource,
    options?: PushOptions,
  ): Promise<Result<PushOutcome, RemoteFailure>>;
  /** Manifests whose subject is `subject`, by the referrers API or else by the fallback tag. */
  listReferrers(
    subject: Digest,
    options?: ReferrersOptions,
  ): Promise<Result<Referrers, RemoteFailure>>;
  /** Fetches all pages. Invalid names are logged and skipped, here and in the catalog. */
  listTags(options?: ListOptions): Promise<Result<Tag[], RemoteFailure>>;
  /** Asks a Sampan to make the eStargz copy of an image. Returns false if the registry makes none. */
  requestConversion(digest: Digest, signal?: AbortSignal): Promise<Result<boolean, RemoteFailure>>;
}

export function createRemote(env: Env, deps: RemoteDeps, options: RemoteOptions): Remote {
  const { registry, userAgent, hasDeleteAction } = options;
  const http = watchDeltaOffer(deps.http ?? createHttpClient(env, options));
  const { credentials } = deps;
  const authorization = createAuthorization(env, { http, credentials, registry, hasDeleteAction });
  const retriesMax = options.retriesMax ?? retriesDefault;
  const identity = userAgent === undefined ? {} : { "user-agent": userAgent };
  const headers = { ...identity, ...options.headers };
  const exchange = createExchange(env, { http, authorization, registry, retriesMax, headers });
  return {
    ping: (signal) => ping({ exchange, registry }, signal),
    listRepositories: (list = {}) => listRepositories(env, { exchange, registry }, list),
    close: () => http.close(),
    repository: (name, namespace, cache) => {
      const endpoint = {
        exchange: inNamespace(exchange, registry, namespace),
        registry,
        name,
        cache,
      };
      return {
        deltas: createRemoteDeltas(endpoint, http.isOffered),
        getManifest: (reference, signal) => getManifest(endpoint, reference, signal),
        headManifest: (reference, signal, report) =>
          headManifest(endpoint, reference, { ...report, signal }),
        putManifest: (reference, manifest, signal, write) =>
          putManifest(endpoint, reference, { ...manifest, ...write, signal }),
        deleteManifest: (reference, signal, write) =>
          deleteManifest(endpoint, reference, signal, write),
        headBlob: (digest, signal) => headBlob(endpoint, digest, signal),
        getBlob: (digest, get = {}) => getBlob(env, endpoint, { ...get, digest }),
        deleteBlob: (digest, signal) => deleteBlob(endpoint, digest, signal),
        putBlob: (digest, source, signal) => putBlob(endpoint, { digest, source, signal }),
        putBlobChunked: (digest, source, chunked) =>
          putBlobChunked(env, endpoint, { digest, source, ...chunked }),
        pushBlob: (digest, source, push = {}) =>
          pushBlob(env, endpoint, { ...push, digest, source }),
        listReferrers: (subject, list = {}) => listReferrers(endpoint, subject, list),
        listTags: (list = {}) => listTags(env, endpoint, list),
        requestConversion: (digest, signal) => requestConversion(endpoint, digest, signal),
      };
    },
  };
}
