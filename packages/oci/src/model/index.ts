// The OCI data model: names, digests, descriptors, manifests, ranges, pieces and errors. It is pure
// and imports no other Sampan package.

export {
  type BlockEntry,
  blockEntryKey,
  blockKeyBytes,
  blockListId,
  blockListLimits,
  type ListVersion,
  parseBlockList,
  type SwarmBlockList,
} from "./block-list.ts";
export {
  cacheHeader,
  formatCacheIdentity,
  parseCacheIdentity,
  silencesMax,
  summarizeSilences,
} from "./cache-identity.ts";
export { conceal, concealedBounds, DigestIndex, isConcealed, preferPlain } from "./concealment.ts";
export {
  type DeltaBase,
  type DeltaBases,
  deltaBasesBytesMax,
  deltaBasesMax,
  deltaBasesPath,
  deltaFormat,
  deltaPath,
  deltasHeader,
  deltaWaitMsMax,
  linkProbeBytes,
  parseDeltaBases,
  resemblanceMin,
} from "./deltas.ts";
export { type Annotations, type Descriptor, isAttestation, type Platform } from "./descriptor.ts";
export type { Digest, DigestAlgorithm, Digester } from "./digest.ts";
export {
  computeDigest,
  createDigester,
  digestAlgorithm,
  digestHex,
  isDigestAlgorithm,
  parseDigest,
  verifyDigest,
} from "./digest.ts";
export type { DistributionError, ErrorEntry } from "./distribution-errors.ts";
export { distributionErrors, errorBody, parseErrorBody } from "./distribution-errors.ts";
export { isRegistryHost, parseImageReference } from "./image-reference.ts";
export { isModelArchive, layerNames, layerPath } from "./layer-names.ts";
export { loginRequiredHeader } from "./login-required.ts";
export type { ImageIndex, ImageManifest, Manifest } from "./manifest.ts";
export {
  manifestBytesMax,
  optionalBlobs,
  parseManifest,
  referrerArtifactType,
  requiredBlobs,
  requiredManifests,
} from "./manifest.ts";
export {
  bareMediaType,
  isForeignLayer,
  isManifestMediaType,
  isMediaType,
  manifestMediaTypes,
  mediaTypes,
} from "./media-types.ts";
export { multipartOf } from "./multipart.ts";
export type { Reference, RepositoryName, Tag } from "./names.ts";
export {
  formatReference,
  parseReference,
  parseRepositoryName,
  parseTag,
  repositoryNameCharsMax,
  tagCharsMax,
} from "./names.ts";
export {
  isOllama,
  isOllamaDownload,
  isOllamaSignature,
  ollamaDownloadQuery,
  ollamaPullDenial,
} from "./ollama-client.ts";
export {
  createPieceHasher,
  pieceHashBytes,
  pieceHashesBytes,
  pieceHashesHeader,
  pieceHashesPath,
} from "./piece-hashes.ts";
export {
  pieceBytes,
  pieceBytesMax,
  pieceBytesMin,
  pieceCount,
  pieceIndexAt,
  pieceRange,
} from "./pieces.ts";
export {
  damagedHeader,
  harborUserAgent,
  type ProbeMiss,
  parsePulledAgo,
  probeHeader,
  pulledAgoHeader,
  uncountedHeader,
  uncountedHeaders,
} from "./pull-report.ts";
export type { ByteRange, RangesRequest } from "./range.ts";
export {
  formatChunkRange,
  formatContentRange,
  formatUnsatisfiedRange,
  formatUploadRange,
  isOpenRange,
  parseChunkRange,
  parseContentRange,
  parseRange,
  parseRanges,
  parseUploadRange,
} from "./range.ts";
export {
  changesOf,
  confirmEveryMs,
  containerNamesMax,
  type NodeImages,
  type NodeReport,
  nodeImagesOf,
  nodeReportsMax,
  parseImageId,
  type RunningContainer,
  type RunningImage,
  runningImagesMax,
  runningName,
  runningNameBytesMax,
  withState,
} from "./running.ts";
export type { AgentReport, ChangesPage, ListsPage, RunningFeed } from "./running-feed.ts";
export { statusTextWith } from "./status-text.ts";
export { isSubstitute, lastComponent, substituteBounds, substituteFor } from "./substitutes.ts";
export type { TagState } from "./tag-version.ts";
export {
  causeHeader,
  copyOfHeader,
  ifStoredHeader,
  isNewerTagState,
  parseTagVersion,
  pushTimeHeader,
  type SeenPushes,
  seenPushesHeader,
  storedDigestHeader,
  tagAgeMaxHeader,
  tagAgeMinHeader,
  tagOriginHeader,
  tagVersionAheadMsMax,
  tagVersionHeader,
} from "./tag-version.ts";
