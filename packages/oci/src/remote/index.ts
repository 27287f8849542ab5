// A client for any OCI registry.

export type { Authorization, Credentials } from "./authorization.ts";
export { createAuthorization } from "./authorization.ts";
export type { BandwidthLimiter } from "./bandwidth.ts";
export { createBandwidthLimiter } from "./bandwidth.ts";
export type { ClientCertificate } from "./certs-directory.ts";
export { readHostDirectory, standardCertsDirs } from "./certs-directory.ts";
export { parseChallenges } from "./challenge.ts";
export type {
  BlobOutcome,
  CopyObserver,
  CopyReport,
  CopySource,
  CopyTarget,
} from "./copy.ts";
export { copyArtifact } from "./copy.ts";
export type { CopyFailure, FailureClass } from "./copy-failure.ts";
export { classifyError, classifyFailure } from "./copy-failure.ts";
export type { RemoteFailure } from "./failure.ts";
export type {
  HttpClient,
  HttpClientOptions,
  HttpRequest,
  HttpResponse,
} from "./http-client.ts";
export { createHttpClient } from "./http-client.ts";
export type { JsonApi } from "./json-api.ts";
export { createJsonApi } from "./json-api.ts";
export { validNames } from "./lists.ts";
export { BoundedList } from "./lists-limit.ts";
export type { MountCache, MountCandidates } from "./mount-cache.ts";
export { createMountCache } from "./mount-cache.ts";
export { openConnection } from "./open-connection.ts";
export type { PlatformChoice } from "./platform.ts";
export {
  choosePlatform,
  formatPlatform,
  parsePlatform,
  platformOfConfig,
  platformsOf,
} from "./platform.ts";
export type { PullReportStore, ReportFailure, UnsentPull } from "./pull-reports.ts";
export {
  intervalMsMax as pullReportIntervalMsMax,
  PullReports,
  pullOf,
  retryMs as pullReportRetryMs,
} from "./pull-reports.ts";
export type { PushOptions, PushOutcome, UploadSessionStore } from "./push.ts";
export { isDigestMismatch } from "./push.ts";
export { sendFollowing } from "./redirects.ts";
export { referrersTag } from "./referrers.ts";
export { updateReferrersTag } from "./referrers-tag.ts";
export type {
  GetBlobOptions,
  ListOptions,
  ManifestContent,
  ManifestHead,
  Referrers,
  ReferrersOptions,
  Remote,
  RemoteBlob,
  RemoteDeps,
  RemoteManifest,
  RemoteOptions,
  RemoteRepository,
} from "./remote.ts";
export { createRemote } from "./remote.ts";
export { backoffMs, isTransferFault, isTransientStatus, readRetryAfter } from "./retries.ts";
export { createHttpsAgent, type SdkRequest, viaHttpProxy } from "./sdk-transport.ts";
export type { TagWriteOptions } from "./tag-versions.ts";
export { isSuperseded } from "./tag-versions.ts";
export { createContextFor } from "./tls-settings.ts";
export type { BlobSource, ChunkedOptions } from "./uploads.ts";
export { bytesSource } from "./uploads.ts";
export { defaultUserAgent } from "./user-agent.ts";
