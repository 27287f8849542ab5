// A client for any OCI registry. From the bottom up: connections/ has TLS and proxies for
// http-client.ts, requests/ adds authentication and retries, distribution/ has the endpoints of the
// specification for remote.ts, and copy/ moves artifacts between two registries. deltas/ sends only
// what has changed in a layer, if the other end is a Sampan.

export { readHostDirectory, standardCertsDirs } from "./connections/certs-directory.ts";
export { openConnection } from "./connections/open-connection.ts";
export { createHttpsAgent, type SdkRequest, viaHttpProxy } from "./connections/sdk-transport.ts";
export { createContextFor, systemCas } from "./connections/tls-settings.ts";
export { traceSend } from "./connections/tracing.ts";
export { defaultUserAgent } from "./connections/user-agent.ts";
export type { CopyReport } from "./copy/copy.ts";
export { copyArtifact } from "./copy/copy.ts";
export type { BlobOutcome, CopyObserver } from "./copy/copy-blobs.ts";
export type { CopyFailure, FailureClass } from "./copy/copy-failure.ts";
export { classifyError, classifyFailure } from "./copy/copy-failure.ts";
export type { CopyPlan, CopySource, PlannedManifest } from "./copy/copy-plan.ts";
export { createSpareRequests, forEachRequest, spareRequestsMax } from "./copy/copy-requests.ts";
export type { CopyTarget } from "./copy/copy-target.ts";
export { createMountCache, type MountCache } from "./copy/mount-cache.ts";
export type { PlatformChoice } from "./copy/platform.ts";
export {
  choosePlatform,
  formatPlatform,
  ownPlatform,
  parsePlatform,
  platformOfConfig,
  platformsOf,
} from "./copy/platform.ts";
export { DeltaLink } from "./deltas/link.ts";
export { pollDelta, type RemoteDelta } from "./deltas/polling.ts";
export {
  type Attempt,
  chooseDelta,
  type DeltaRoute,
  openDelta,
  orWholeBlob,
} from "./deltas/receiving.ts";
export type { DeltaPair, RemoteDeltas } from "./deltas/requests.ts";
export type { RemoteBlob } from "./distribution/blobs.ts";
export { validNames } from "./distribution/lists.ts";
export { BoundedList } from "./distribution/lists-limit.ts";
export type { ManifestContent, RemoteManifest } from "./distribution/manifests.ts";
export type { UploadSessionStore } from "./distribution/push.ts";
export { isDigestMismatch } from "./distribution/push.ts";
export { referrersTag } from "./distribution/referrers.ts";
export { updateReferrersTag } from "./distribution/referrers-tag.ts";
export type { BlobSource } from "./distribution/uploads.ts";
export { bytesSource } from "./distribution/uploads.ts";
export {
  type BlobBody,
  describeWebPage,
  dropBody,
  hasManifestShape,
  hasPageMediaType,
  isRegistryMediaType,
  namesDigest,
  openBlobBody,
  statedLength,
  webPageBytesMax,
} from "./distribution/web-pages.ts";
export type {
  HttpClient,
  HttpClientOptions,
  HttpEnv,
  HttpRequest,
  HttpResponse,
} from "./http-client.ts";
export { createHttpClient } from "./http-client.ts";
export type { JsonApi } from "./json-api.ts";
export { createJsonApi } from "./json-api.ts";
export type { PullReportStore, ReportFailure, UnsentPull } from "./pull-reports.ts";
export {
  intervalMsMax as pullReportIntervalMsMax,
  PullReports,
  pullOf,
  retryMs as pullReportRetryMs,
} from "./pull-reports.ts";
export type { Remote, RemoteRepository } from "./remote.ts";
export { createRemote } from "./remote.ts";
export { effectiveStatus, parseAnnouncedWait } from "./requests/announced-wait.ts";
export type { Authorization, Credentials } from "./requests/authorization.ts";
export { createAuthorization } from "./requests/authorization.ts";
export { parseChallenges, parseNextLink } from "./requests/challenge.ts";
export { basePathOf } from "./requests/endpoint.ts";
export { isImageDenied, type RemoteFailure } from "./requests/failure.ts";
export { LoginBackoff } from "./requests/login-backoff.ts";
export { sendFollowing } from "./requests/redirects.ts";
export { isTransferFault, isTransientStatus, readRetryAfter } from "./requests/retries.ts";
export { isTokenUrl, RetryAfter, withAnnouncedWaits } from "./requests/retry-after.ts";
export { isRunning, isSuperseded } from "./tag-versions.ts";
