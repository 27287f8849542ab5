// What the areas above this one may import. README.md describes the area.

export { isSignatureTag, signatureTag } from "./artifacts/accessories/accessories.store.ts";
export { sbomAddition } from "./artifacts/additions/additions.api.ts";
export { parseConfig } from "./artifacts/additions/config-json.api.ts";
export { type ReadAssessments, reportTypeOf, typeOf } from "./artifacts/artifact.api.ts";
export type { ArtifactContent } from "./artifacts/artifact-content.store.ts";
export { createArtifactContent } from "./artifacts/artifact-content.ts";
export type { Candidate } from "./artifacts/candidates/candidate.core.ts";
export {
  type CandidatePage,
  hasChanged,
  listCandidates,
} from "./artifacts/candidates/candidates.store.ts";
export { addBlobSizes, readEach, userOf } from "./artifacts/candidates/freed-bytes.store.ts";
export { atLatest, withTimes } from "./artifacts/candidates/latest-times.ts";
export { deleteArtifact, immutableIn } from "./artifacts/deletion/artifact-removal.store.ts";
export { deletionBytes } from "./artifacts/deletion/deletion-size.store.ts";
export { type IsChildKept, planDeletion, tagsOf } from "./artifacts/deletion/dependants.store.ts";
export type { ListIndex } from "./artifacts/list-index/list-index.job.ts";
export {
  findLostRows,
  repairPauseMs,
  repairRepositories,
} from "./artifacts/list-index/repair.store.ts";
export {
  type ArtifactParams,
  artifactAt,
  artifactParams,
  artifactPath,
  decodeAgain,
  type RepositoryParams,
  repositoryIn,
  repositoryParams,
  repositoryPath,
  resolveRepository,
} from "./artifacts/path-params.api.ts";
export {
  putDescription,
  readDescriptions,
} from "./artifacts/repositories/repository-descriptions.store.ts";
export { decodeCompressed, deflated, encodeCompressed } from "./assessments/compressed.store.ts";
export { sbomRecords } from "./assessments/sbom-records.store.ts";
export {
  type Documents,
  type Generation,
  type ImageRecord as ImageSbomRecord,
  type SbomRecord,
  sbomBytesMax,
  sbomTypes,
} from "./assessments/sbom-types.core.ts";
export {
  deletedScans,
  externalFindings,
  type ImageRecord as ImageScanRecord,
  type IndexRecord,
  type LayerList,
  layerIndexes,
  layerLists,
  type ScanAllProgress,
  type ScanRecord,
  scanAllProgress,
  scanRecords,
} from "./assessments/scan-records.store.ts";
export type {
  MergedSummary,
  ReportedFinding,
  Scan,
  ScannerInfo,
  ScanResult,
  ScanStatus,
  ScanSummary,
  StoredGaps,
} from "./assessments/scan-types.core.ts";
export { storedVerdicts } from "./assessments/verdict-records.store.ts";
export {
  type Attachment,
  type CheckedSignature,
  type ImageVerdict,
  unverified,
} from "./assessments/verdict-types.core.ts";
export {
  type BlobOf,
  commitBlob,
  condemnLinksPage,
  type FoundBlob,
  findBlob,
  listBlobRepositories,
  locateBlob,
  mountBlob,
  putLink,
  rescueBlob,
} from "./blobs/blob-links.ts";
export { blobRecords } from "./blobs/blob-records.ts";
export { findLocations, locationOwners } from "./blobs/locations.ts";
export { heldBlobs } from "./blobs/manifest-blobs.ts";
export { availableBlobs, trackOptionalBlobs } from "./blobs/optional-blobs.ts";
export { mayHoldProgram } from "./blobs/programs.ts";
export type { BlockChange } from "./blocks/audit.store.ts";
export {
  addBlock,
  type BlockRefusal,
  changeBlocks,
  liftBlock,
  mergeDigests,
  reasonOf,
} from "./blocks/changes.store.ts";
export { findBlockTarget, reveal } from "./blocks/contents.store.ts";
export { createBlockGate, reasonToRefuse } from "./blocks/gate.ts";
export { appliesIn } from "./blocks/scopes.core.ts";
export { BlockShares } from "./blocks/shares.core.ts";
export {
  type Block,
  type BlockScope,
  blockDigestsMax,
  blockedPrefixes,
  blocks as blockRecords,
  blocksOrigin,
  findBlock,
  isDamagedBlock,
  listBlocks,
  readBlocks,
  readBlocksRevision,
  undoneBlocks,
} from "./blocks/tables.store.ts";
export type { ContentFeature } from "./content-feature.ts";
export { describeUses, hasDamagedPart, isUsed } from "./damage/affected-images.store.ts";
export { sumBlobBytes } from "./damage/blob-bytes.ts";
export { readBlobOwnership } from "./damage/blob-ownership.store.ts";
export { readBlobRecord } from "./damage/damage.store.ts";
export { dismissDenied, listDenied } from "./damage/denied.store.ts";
export { findIncompleteIndexes } from "./damage/missing-children.store.ts";
export type { ListReclaimable, Reclaimable } from "./damage/reclaimable.ts";
export {
  listReferringManifests,
  listUsingRepositories,
  mayRepair,
} from "./damage/references.store.ts";
export type { RepairCandidate, RepairSource, WantedContent } from "./damage/repair-source.ts";
export { replaceContent } from "./damage/replacement.ts";
export {
  dismissSuspects,
  findStored,
  listDamaged,
  listStored,
  readStored,
  type StoredRecord,
} from "./damage/stored.store.ts";
export {
  addSuspects,
  hasSuspects,
  listSuspects,
  putSuspect,
  type Suspect,
  type SuspectsPage,
  suspectAt,
  suspectRows,
  tidySuspects,
} from "./damage/suspects.store.ts";
export {
  type Damage,
  type Fault,
  findDenial,
  reportSuspect,
  type VerificationDeps,
  verifyStored,
} from "./damage/verification.ts";
export { authFailure } from "./distribution/authorization.ts";
export type {
  CheckPush,
  DistributionContext,
  FindMissHandler,
  Hidden,
  MissHandler,
  PurgeGate,
  RepositoryRoute,
  Resolution,
  ResolveName,
  Shown,
} from "./distribution/context.ts";
export { createDistributionServices, type DistributionServices } from "./distribution/create.ts";
export type { BlobPair, Deltas, Rebuild } from "./distribution/deltas.ts";
export type { Distribution } from "./distribution/distribution.ts";
export { blobReply, getBlob, rangesOf, type ServedBlob } from "./distribution/endpoints/blobs.ts";
export { getDelta, getDeltaBases } from "./distribution/endpoints/deltas.ts";
export {
  cacheOf,
  getManifest,
  headManifest,
  manifestReply,
  pulledAgoMs,
  pullerOf,
} from "./distribution/endpoints/manifests.ts";
export { getPieceHashes } from "./distribution/endpoints/piece-hashes.ts";
export { pullDeniedReply } from "./distribution/endpoints/pull-denial.ts";
export { getReferrers, indexOf, pageReferrersMax } from "./distribution/endpoints/referrers.ts";
export { getTags } from "./distribution/endpoints/tags.ts";
export { nextLink } from "./distribution/links.ts";
export type { PullFor } from "./distribution/local/pulls.ts";
export {
  afterDeletion,
  dispatch,
  refuseChanges,
  withProbeMiss,
} from "./distribution/miss-handler.ts";
export { pageEntriesMax, parsePage } from "./distribution/pages.ts";
export type { PieceLists } from "./distribution/piece-hashing.ts";
export { createProjectCache, type ProjectCacheDeps } from "./distribution/project-cache.ts";
export type { Pull, PullCheck } from "./distribution/pull-check.ts";
export { withMinimum } from "./distribution/pull-checks.ts";
export { createPullPolicy } from "./distribution/pull-policy.ts";
export {
  failureReply,
  jsonReply,
  quotaExceededReply,
  type Reply,
  replyHeader,
  tooBusyReply,
  tryAgainReply,
} from "./distribution/reply.ts";
export {
  type Call,
  type DistributionRequest,
  headerOf,
  isProbe,
  queryOf,
} from "./distribution/request.ts";
export { mayBeUnwitnessed, predatesLoss } from "./distribution/uploads/lost-records.ts";
export { listIdleUploads } from "./distribution/uploads/sweep.ts";
export { createContentArea } from "./features.ts";
export {
  backupHolds,
  type Hold,
  holdFrom,
  holdLifeMs,
  holdsMax,
  listHolds,
} from "./gc/backup-holds.ts";
export { garbageCollection } from "./gc/collect.job.ts";
export { countWork, type StageStatus } from "./gc/collection-status.store.ts";
export { markNow } from "./gc/mark-phase.store.ts";
export {
  type DeletionOrigin,
  migrationQueue,
  type PendingProjectDeletion,
  projectDeletions,
  repushes,
} from "./gc/tables.ts";
export { hasParent, manifestName } from "./gc/untagged.store.ts";
export { addWork, workQueue } from "./gc/work-queue.ts";
export { selectorsOf } from "./immutability/immutability.core.ts";
export { apiRule, ruleOf } from "./immutability/immutable.api.ts";
export {
  findImmutable,
  type ImmutableTags,
  immutableRules,
  listImmutableRules,
  putFirstRules,
  readImmutableTags,
} from "./immutability/immutable-tags.store.ts";
export {
  type Comparison,
  type Cut,
  comparisons,
  hasPurgesLeft,
  type LostPurge,
  lostPurges,
} from "./journal/lost-purges.store.ts";
export { journalNotes, type Note, noteForJournal } from "./journal/notes.store.ts";
export { spare } from "./journal/pushes.store.ts";
export { type Ending, type Subject, subjectKey } from "./journal/subjects.core.ts";
export {
  labelIdsOf,
  labelsOfArtifacts,
  mayHave,
  writeArtifactLabel,
} from "./labels/artifact-labels.store.ts";
export {
  deleteLabel,
  findLabel,
  findLabels,
  findLabelsNamed,
  type Label,
  listLabels,
  removeProjectLabels,
  restoreLabel,
} from "./labels/labels.store.ts";
export {
  artifactLabelsMax,
  type LabelRecord,
  labelIdsOfMany,
  labelManifests,
  labelNames,
  labelRecords,
  manifestLabels,
} from "./labels/tables.store.ts";
export { whyNoCopy } from "./lazy-pull/explanations.ts";
export type { ConversionDeps } from "./lazy-pull/feature.ts";
export { noCopiesInVirtual, originalAnnotation } from "./lazy-pull/lazy-pull.core.ts";
export { listUnusedCopies } from "./lazy-pull/unused-copies.ts";
export { isChild, isListed, listParents } from "./manifests/artifact-visibility.ts";
export { locateBlobs, readContents } from "./manifests/batch-lookups.ts";
export {
  type ManifestContent,
  manifestContents,
  manifestOutlines,
  type Outline,
  outlineOf,
} from "./manifests/content-records.ts";
export { copyChangeIn } from "./manifests/copy-events.ts";
export {
  type CopyOrigin,
  copyOrigins,
  countGenerated,
  findCopy,
  findOrigin,
  hasCopies,
  isGenerated,
  mayAttach,
  originIn,
  withoutGenerated,
} from "./manifests/lazy-copies.ts";
export { chartRows, isChart, pushTimeRows } from "./manifests/list-rows.ts";
export {
  createManifestKinds,
  hasAccessoryLayers,
  type ManifestKinds,
} from "./manifests/manifest-kinds.ts";
export {
  keysOfPush,
  type ManifestPushFailure,
  pushTagsMax,
  putManifest,
  putManifestIn,
} from "./manifests/manifest-push.ts";
export {
  describedManifests,
  describeManifest,
  type ManifestOf,
  type ManifestRecord,
  manifestLinks,
  referrerRecords,
  tagRecords,
  tagsRange,
} from "./manifests/manifest-records.ts";
export {
  deleteManifest,
  deleteManifestUnless,
  deleteTag,
  deleteTagUnless,
} from "./manifests/manifest-removal.ts";
export {
  findListedManifest,
  findManifest,
  type ListedManifest,
  listManifests,
  type ManifestStat,
  manifestInlineBytesMax,
  statManifest,
} from "./manifests/manifests.ts";
export {
  createFormatCache,
  type FormatCache,
  readModelFormats,
} from "./manifests/model-formats.ts";
export {
  lastArrivalMs,
  presenceAfterRestore,
  presenceOf,
  wasPresentAt,
} from "./manifests/presence.ts";
export { countArtifacts, movePushTime, putPushTime } from "./manifests/push-times.ts";
export { listReferrers, type Referrer } from "./manifests/referrers.ts";
export { lastPushMs } from "./manifests/repeated-pushes.ts";
export { findAnyTag, salvageManifest } from "./manifests/salvage.ts";
export { admissionKeys, type ProjectUnknown, refusalIn } from "./project-admission.ts";
export { listKnownCaches } from "./pulls/caches.store.ts";
export { listCounters, putLoss, readPullLoss } from "./pulls/counters.store.ts";
export { createPullsFeature } from "./pulls/feature.ts";
export { cacheTimeStepMs, isSilent, type KnownCache } from "./pulls/known-cache.core.ts";
export { lockPulls, readLastPulls } from "./pulls/pull-times.store.ts";
export { putPullTime, readPullCounts } from "./pulls/pulls.store.ts";
export { listRunning, rollCall } from "./pulls/roll-call.ts";
export {
  type CounterRecord,
  decodeNumber,
  earlierLosses,
  type PullLoss,
  pullCounts,
  pullTimes,
  registryVersion,
} from "./pulls/tables.store.ts";
export {
  describeExcess,
  type QuotaExcess,
  storageLimitProblem,
  unlimitedBytes,
} from "./quotas/quota.core.ts";
export { isNamedIn, type Named } from "./quotas/quota-charge.store.ts";
export { readPrepaidBytes } from "./quotas/quota-reservations.store.ts";
export { setStorageLimit } from "./quotas/quotas.api.ts";
export { addQuota, noteRefusal, readQuota, readQuotas } from "./quotas/quotas.store.ts";
export { noteCount, quotaRecords, removeQuota } from "./quotas/tables.store.ts";
export { countUsage } from "./quotas/usage-count.store.ts";
export { blobLinks, projectReferencesRange, referenceRows } from "./references.ts";
export {
  areCopies,
  importedManifests,
  importedRepositories,
  type RepositoryValues,
} from "./repositories/imported.store.ts";
export type { OpenLocalRepository } from "./repositories/local-repository.ts";
export {
  anyRepositories,
  decodeRepository,
  type FilteredProject,
  filteredNames,
  findRepository,
  listRepositories,
  listRepositoryNames,
  pageRepositories,
  pageRepositoryNames,
  type RepositoryCursor,
  repositoriesRange,
  repositoryDescriptions,
  repositoryRecords,
} from "./repositories/repositories.ts";
export { condemnLive, deleteRepository } from "./repositories/repository-deletion.store.ts";
export {
  advanceDeletion,
  finishDeletion,
  finishProjectDeletions,
  isBeingDeleted,
  listDeletions,
  withReleasedQuota,
} from "./repositories/repository-removal.ts";
export {
  findHolders,
  type Holders,
  listRunningImages,
  manifestKey,
  runningHolders,
} from "./running/holders.store.ts";
export { inUseReply, runningInTrash } from "./running/in-use.api.ts";
export { isEntryProtected, listRunningIn } from "./running/in-use.store.ts";
export { awaitInventory } from "./running/listening.job.ts";
export { isCatchingUp } from "./running/listening.store.ts";
export { isReported } from "./running/nodes.store.ts";
export {
  explainProtection,
  findProtection,
  findProtections,
  type Protection,
} from "./running/protection.store.ts";
export { applyReports } from "./running/reports.store.ts";
export { runningDigestsOf } from "./running/running.store.ts";
export { mayTakeStopped } from "./running/stopped.store.ts";
export { type RunningTotals, runningTotals, startedDigests } from "./running/tables.store.ts";
export { apiRunning, maySeeNodes, readRunning } from "./running/totals.api.ts";
export { repositoryTest } from "./running/where.api.ts";
export * as contentTableFiles from "./table-files.ts";
export {
  type History,
  type HistoryParams,
  historyAt,
  historyParams,
  stateAtTime,
} from "./tag-history/history.api.ts";
export { completeSinceMs } from "./tag-history/horizon.store.ts";
export { recentStates } from "./tag-history/past-states.store.ts";
export { listExecutionTags, listTagsAt, type TagAt } from "./tag-history/plans.store.ts";
export {
  findSubject,
  isAttachment,
  recordFormerAccessory,
  subjectOfTag,
} from "./tags/accessory-tags.ts";
export {
  baseTagOf,
  findByLazyTag,
  type LazyTag,
  lazyTagOf,
  resolveLazyTag,
} from "./tags/lazy-tags.ts";
export { findRuleProblem, hasSameSelectors, type RuleSelectors } from "./tags/rule-matches.ts";
export { winsByAge } from "./tags/tag-ages.core.ts";
export { manifestTags, putTagPulls } from "./tags/tag-times.ts";
export {
  listTombstones,
  nextTagVersion,
  noteLostVersions,
  readSeenPushes,
  readTagState,
  removeProjectTombstones,
  seenPushesMax,
  type TagName,
  tagStateOf,
  tombstoneKey,
} from "./tags/tag-versions.ts";
export { listTags, listTagsOf } from "./tags/tags.ts";
export { hasTrash } from "./trash/entries/capture.store.ts";
export { idPrefixAt, pathOf } from "./trash/entries/keys.store.ts";
export { blobsIn, permanentQuery } from "./trash/entries/permanent.api.ts";
export { auditPurge, checkedBlobsMax, purgeEntries } from "./trash/entries/purge.store.ts";
export {
  deletedDescriptions,
  entriesByPath,
  entryIn,
  entryTags,
  entryTagsOf,
  findEntry,
  isAttachedCopy,
  listedEntries,
  membersOf,
  repositoryOf,
  type TrashEntry,
  type TrashMember,
} from "./trash/entries/records.store.ts";
export { removeEntry, unlistEntry } from "./trash/entries/removal.store.ts";
export {
  completeDigest,
  type EntryFilter,
  entriesOf,
  findNewestEntry,
} from "./trash/entries/search.store.ts";
export { createDiskGuardFeature } from "./trash/feature.ts";
export { isInOrder, readEntryAge } from "./trash/period/entry-age.ts";
export { denyShorterPeriod } from "./trash/period/period.api.ts";
export {
  keptMsOf,
  keptSince,
  periodStartMs,
  readMinAgeMs,
  readTrashPeriod,
  restartTrashPeriods,
  saveTrashSettings,
  type TrashSettings,
  trashSettings,
} from "./trash/period/period.store.ts";
export {
  type RestoredRecord,
  readSparedUntil,
  restoredArtifacts,
  sparedMs,
  undoneDeletions,
} from "./trash/restored.store.ts";
export { skipUnreadable } from "./trash/space/purge-plan.ts";
export { createUpload, deleteUpload, uploadRecords } from "./uploads/uploads.ts";
