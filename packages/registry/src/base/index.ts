// What the areas above this one may import. README.md describes the area.

export {
  type BlobBody,
  type BlobLocation,
  type BlobSpace,
  type BlobStat,
  type BlobStore,
  type BlobStream,
  type BlobUpload,
  deletedTogetherMax,
  uploadConflict,
} from "./blobs/blobs.ts";
export { streamBlobBody, streamMemoryBytes } from "./blobs/body-stream.ts";
export type { StoredBlob } from "./blobs/cache/blocks.ts";
export { type BlobCache, type BlobCacheOptions, createBlobCache } from "./blobs/cache/cache.ts";
export { createCacheMetrics } from "./blobs/cache/metrics.ts";
export { checkBlobLocation, newBlobLocation, parseBlobLocation } from "./blobs/location.ts";
export { overriding } from "./blobs/overriding.ts";
export type { SideFiles } from "./blobs/side-files.ts";
export { readBlobBody } from "./blobs/whole-body.ts";
export { byPush, byUser, type Cause, type CauseType, causeTypes } from "./core/cause.ts";
export { helmTypePrefix } from "./core/chart-format.ts";
export { dnCharsMax, firstDnValue, isSameDn, normalizeDn } from "./core/distinguished-name.ts";
export {
  matchesPattern,
  parsePattern,
  type Selector,
  selects as selectsByWildcards,
} from "./core/doublestar.ts";
export type { Epoch, Loss } from "./core/epoch.ts";
export { asSemver, looseVersionOf, type TagVersion, withoutVariant } from "./core/loose-version.ts";
export { formatOfType, isModelPart, type ModelFormat, modelFormatOf } from "./core/model-format.ts";
export {
  isInDoubt,
  type PatternScope,
  patternProblem,
  wildcardProblem,
} from "./core/pattern-check.ts";
export type { Action, ProjectPermission, SystemPermission } from "./core/permission.ts";
export {
  type ProjectIdentity,
  type ProjectName,
  parseProjectName,
  projectOf,
} from "./core/project-name.ts";
export {
  type AskedProject,
  idOfRole,
  isLimited,
  type Limit,
  limitablePermissions,
  type MemberRole,
  mayInProject,
  mayInSystem,
  mayUseRepository,
  memberRoleOf,
  ofPublic,
  permissionsOfRole,
  type RepositoryAction,
  type RobotGrant,
  type Role,
  type RoleGrant,
  repositoriesFor,
  repositoryActions,
  roleIds,
  type Subject,
} from "./core/rbac.ts";
export {
  allRepositories,
  anyOf,
  coversLimit,
  filterOf,
  limitOf,
  noRepositories,
  parseRepositoryLimit,
  type RepositoryFilter,
} from "./core/repository-limit.ts";
export {
  addsPermissions,
  inheritedLimit,
  isWithinLimit,
  mayPublish,
  missingForRobot,
  missingForRole,
  projectCatalogue,
  systemCatalogue,
} from "./core/robot-permissions.ts";
export { parseScopes, type Scope } from "./core/scope.ts";
export {
  literalStart,
  type Matcher,
  markOf,
  parseSelector,
  selects,
  versionOf,
} from "./core/selector.ts";
export {
  defaultTrashPeriodMs,
  formatTrashPeriod,
  parseTrashPeriod,
  trashPeriodMsMax,
} from "./core/trash-period.ts";
export { type Actor, emitJobEvent, proxyCacheActor } from "./events/actor.ts";
export { oldSpans } from "./events/ages.ts";
export { auditTermsOf, eventTypeOf, parseEventTypes } from "./events/audit-terms.ts";
export {
  consumersOfTable,
  createEventConsumers,
  type EventConsumer,
  type EventConsumerGroup,
} from "./events/consumer.ts";
export {
  createCursor,
  cursors,
  findCursor,
  lowestCursor,
  putCursor,
  readLag,
} from "./events/cursors.ts";
export type {
  EventBody,
  EventSource,
  FieldChange,
  LogEvent,
  LoginFailureReason,
  OutboxEvent,
} from "./events/event.ts";
export { endProjectLog, firstSeqsOf, indexEvent, projectOfEvent } from "./events/event-index.ts";
export { createEventChecks, eventLogStuck } from "./events/events.health.ts";
export { findListingStart, isExcluded } from "./events/exclusions.ts";
export { createEventFollower } from "./events/follow.ts";
export { findForwarded, forwardingCursor } from "./events/forwarding.ts";
export {
  countLogged,
  readEntry,
  readEvents,
  readHead,
  readLink,
  verifyEvents,
} from "./events/log.ts";
export { addEvents, createOutbox, type Outbox } from "./events/outbox.ts";
export { purgeEventsBefore } from "./events/purge.ts";
export { recordingStore } from "./events/recording-store.ts";
export {
  comparedMax,
  type EventSearch,
  type FoundEvents,
  searchEvents,
  walkEvents,
} from "./events/search.ts";
export { createSequencer } from "./events/sequencer.ts";
export { sequencerLease } from "./events/sequencer-lease.ts";
export { bottom, fullScanMs, raiseFloor } from "./events/sequencing.core.ts";
export {
  chainStart,
  type EventTerm,
  eventSkips,
  eventsAfter,
  loggedEvents,
  outboxFrom,
  outboxRows,
  skipEvents,
} from "./events/tables.ts";
export { type NoteUser, noteUserOf } from "./http/access-log.ts";
export { allowHint, createAddressGuard, mayBeReachable } from "./http/address-guard.ts";
export { clientOf, plainAddress, shownAddress } from "./http/client-address.ts";
export { isCrossSite } from "./http/cross-site.ts";
export { clientAddressOf } from "./http/forwarding.ts";
export type { IsWithin, Network } from "./http/networks.ts";
export { createOriginOf, type OriginOf } from "./http/origin.ts";
export {
  activityOfStep,
  addTally,
  emptyTally,
  messageIn,
  RequestOutcomes,
  type Slot,
  type Step,
} from "./http/outcomes.ts";
export type { RequestCounts, RequestTotals } from "./http/request-totals.ts";
export type { HttpHandler } from "./http/server.ts";
export { pathOf } from "./http/target.ts";
export { overloadMessage, WriteAdmission } from "./http/write-admission.ts";
export {
  addExecution,
  type ExecutionRequest,
  lineUpForJobNumbers,
  listExecutions,
  listRecentTasks,
  listTasks,
  pageRecentTasks,
  readNextNumbers,
  startExecution,
  stopAll,
  stopExecution,
  stopTasks,
  sweepExecutions,
  takeNumbers,
  tasksMax,
} from "./jobs/executions.ts";
export { FinalJobError, type JobContext, type JobKind, JobPostponed } from "./jobs/job-kind.ts";
export { JobLog } from "./jobs/job-log.ts";
export {
  giveUpMs,
  isFinal,
  type LeaseSeen,
  noTasks,
  renewMs,
  type TaskCounts,
  takeoverMs,
} from "./jobs/jobs.core.ts";
export {
  type Backlog,
  isPaused,
  moveToFront,
  queueStatus,
  schedulerQueue,
  setPaused,
} from "./jobs/queues.ts";
export {
  type Attributes,
  deleteSchedule,
  type Execution,
  jobExecutions,
  jobLeases,
  jobSchedules,
  jobTasks,
  type Lease,
  momentsRange,
  type Schedule,
  scheduleMoments,
  type Task,
  type Trigger,
  type Vendor,
  waitingRange,
  waitingTasks,
} from "./jobs/records.store.ts";
export { listLeases, readLog } from "./jobs/runs.ts";
export {
  checkCron,
  listSchedules,
  pageSchedules,
  removeSchedule,
  setSchedule,
  writeSchedule,
} from "./jobs/schedules.ts";
export { createJobWorker, type JobWorker, runsHereMax } from "./jobs/worker.ts";
export { Ages, cutoffMs, forgetSightings, isFuture, readAge, wasAhead } from "./meta/ages/ages.ts";
export { type Lookup, readBatch } from "./meta/batch.ts";
export { type BlobOwnership, blobOwnership, findBlobOwnership } from "./meta/blob-ownership.ts";
export { decrypt, encrypt, fingerprintOf, keyBytes, nonceBytes } from "./meta/box.ts";
export { cacheLimit } from "./meta/cache-limit.ts";
export {
  type Copy,
  copyRecord,
  isCertain,
  type KnownLocation,
  type Marks,
  readCopy,
  readVerdict,
} from "./meta/copy.ts";
export { defaultStarts } from "./meta/default-starts.ts";
export { type Epochs, epochRecord, epochsOf, firstEpoch, readEpoch } from "./meta/epoch.ts";
export {
  checkFormat,
  type FormatFailure,
  formatRecord,
  formatVersion,
  isInstalled,
  newestFormat,
  raiseFormat,
  restoringFormat,
} from "./meta/format.ts";
export { type GroupedWrite, runGrouped } from "./meta/group-commit.ts";
export { getGroups, type Values } from "./meta/groups.ts";
export {
  type CheckDeps,
  checkedTogetherMax,
  createStallWatch,
  type FindStalls,
  noResponse,
  probe,
  stuckMs,
  withoutSecrets,
} from "./meta/health.ts";
export { registryIsCopy } from "./meta/hold.health.ts";
export {
  type Effect,
  type Hold,
  type HoldReason,
  heldMsMax,
  problemOf,
  readHold,
  readReasonToWait,
  readReleasedMs,
  reasonToWait,
  scopeKey,
  waitingText,
} from "./meta/hold.ts";
export { HoldWatch } from "./meta/hold-watch.ts";
export { idPage, type PageWindow } from "./meta/id-page.ts";
export {
  findReservedId,
  idSequences,
  type NewObject,
  reservedIdMax,
  reserveIds,
  takeId,
  takeReservedId,
} from "./meta/imported-ids.store.ts";
export {
  byManifest,
  digest,
  falling,
  fields,
  type KeyFormat,
  oneOf,
  project,
  repository,
  rising,
  single,
  tag,
  text,
  u8,
  u32,
  u64,
} from "./meta/key-formats.ts";
export {
  bytes,
  featureBytes,
  featurePrefix,
  inProject,
  keyAfter,
  under,
  underAfter,
} from "./meta/keys.ts";
export { LeaseWatch, timedLease, whileRenewing } from "./meta/leases.ts";
export {
  atOnce,
  dailySweep,
  type Fail,
  type Loop,
  type LoopFinding,
  type LoopSpec,
  longRounds,
  loop,
  type Next,
} from "./meta/loop.ts";
export { LoopRunner } from "./meta/loop-runner.ts";
export { createLoopChecks } from "./meta/loops.health.ts";
export {
  createMasterKeys,
  type MasterKey,
  type MasterKeys,
  masterKeysOf,
} from "./meta/master-keys.ts";
export {
  type Attempt,
  type Body,
  type CommitFailure,
  isStoreFailure,
  runTransaction,
  unlessDone,
} from "./meta/outcome.ts";
export {
  decodeJson,
  decodeVersionedJson,
  encodeJson,
  ignoreUnreadable,
  isUnreadable,
  RecordReader,
  RecordWriter,
  readable,
  unlessUnreadable,
  versionMax,
} from "./meta/record-bytes.ts";
export { live, type RecordState, readState, writeState } from "./meta/record-state.ts";
export { scanPages } from "./meta/scan-pages.ts";
export {
  originalFingerprint,
  secretFingerprint,
  withFingerprintOf,
  withNewFingerprint,
} from "./meta/secret-fingerprint.ts";
export {
  isSequenceNumber,
  lastNumber,
  lastNumbers,
  lineUpForNumber,
  nextNumber,
  reserveNumber,
  sequences,
} from "./meta/settings.ts";
export {
  currentTimestamp,
  millisecondsOf,
  oneSnapshot,
  openSnapshot,
  type Read,
  snapshotPerRead,
  withSnapshot,
} from "./meta/snapshot.ts";
export {
  empty,
  json,
  type Owners,
  type Repair,
  type Row,
  setting,
  type Table,
  type TableReads,
  table,
  type ValueFormat,
} from "./meta/table.ts";
export { type AnyTable, cleanupOf, tablesIn } from "./meta/table-list.ts";
export {
  deletePage,
  findRow,
  hasRows,
  type ListOptions,
  listIds,
  listValues,
  rowsIn,
  scanRows,
  scanValues,
} from "./meta/table-scans.ts";
export { flag, plainText, raw, varint } from "./meta/value-formats.ts";
export * from "./schema/index.ts";
export { keyRotationSchema, keySchema } from "./schema/keys.ts";
export { isoTime, timeOrZero } from "./schema/time.ts";
export { minimumsHint, rankOf, whyWeaker } from "./settings/policies/minimums.ts";
export {
  changeSystemPolicy,
  effectiveProject,
  findEffectiveProject,
  isOnFor,
  policyMinimums,
  readMinimums,
  readSystemPolicy,
  type SystemPolicy,
} from "./settings/policies/policy.store.ts";
export {
  allTagsRule,
  type ImmutableRule,
  type RetentionSelector,
  type Rule,
} from "./settings/policies/rules.core.ts";
export { apiAllowlist, readAllowlist } from "./settings/projects/allowlist.api.ts";
export {
  allowlistEnds,
  allowlistReasons,
  type CveAllowlist,
  changedAllowlist,
  describeAllowlistChange,
  emptyAllowlist,
  replacedAllowlist,
  vulnerabilityKey,
} from "./settings/projects/allowlist.core.ts";
export {
  type DeletedProject,
  deletedProjects,
  findDeletedProject,
  type KeptSetting,
  keptProjects,
  keptSettings,
} from "./settings/projects/deleted-projects.store.ts";
export {
  findLocalName,
  localNames,
  localNamesOf,
  namespaceOf,
  setLocalName,
  sharedProject,
} from "./settings/projects/local-names.store.ts";
export {
  formerMembers,
  hasMirrorClients,
  hasMirrorHosts,
  heldHosts,
  hubAnswers,
  isHeldHost,
  isReserved,
  listReservedHosts,
  type MirrorExists,
  mirroredNames,
  mirrors,
  moveMirror,
  nameReservations,
  reservedNames,
  reserveMember,
  reserveName,
  unreserveName,
  unusedSince,
} from "./settings/projects/names.store.ts";
export { withPolicyDefaults } from "./settings/projects/policy-defaults.core.ts";
export { isProxyKey, readMetadata } from "./settings/projects/project-metadata.api.ts";
export { readSettings } from "./settings/projects/project-settings.api.ts";
export {
  allProjects,
  auditRouting,
  changedMetadata,
  changeProject,
  changeProjectIn,
  effectiveVisibility,
  findProject,
  findProjectById,
  findProjectNames,
  findProjects,
  listProjects,
  listPublicProjects,
  type OnCreated,
  type Project,
  type ProjectChange,
  pageProjects,
  predatesFollowing,
  projectIn,
  putIsPublic,
  putProjectMetadata,
  type Routing,
  restrictProject,
} from "./settings/projects/projects.store.ts";
export {
  filterChangeProblem,
  parseRepositoryFilter,
} from "./settings/projects/repository-filter.ts";
export {
  type ProjectMetadata,
  type ProjectRecord,
  projectIds,
  projectRecords,
  publicProjects,
  strictestProjectPolicy,
  strictestSettings,
} from "./settings/projects/tables.store.ts";
export { noCopiesInProxy, storesNothing } from "./settings/projects/virtual.core.ts";
export {
  absentItems,
  type Configuration,
  checkChange,
  configurationItems,
  type Secrets,
} from "./settings/system/configuration.core.ts";
export {
  allowsAnonymous,
  changeConfiguration,
  type InvalidChange,
  isReadOnly,
  readClaimPaths,
  readConfiguration,
  readGroupFilter,
  readSealedSecrets,
  readSentTexts,
  type SealedSecrets,
} from "./settings/system/configuration.store.ts";
export { putItems } from "./settings/system/items.store.ts";
export {
  loginItems,
  type SecretName,
  secretNames,
  secretUrlItems,
} from "./settings/system/login-items.core.ts";
export { strictConfiguration } from "./settings/system/tables.store.ts";
export {
  type Claims,
  claimItems,
  claimOf,
  groupsOf,
  hasOverage,
  isClaimPath,
  issuedMsOf,
  type Profile,
  profileOf,
  unverifiedClaims,
  usedClaims,
  valueAt,
  withoutGroups,
} from "./settings/values/claims.core.ts";
export { defaultGroupAgeMs, parseGroupAge } from "./settings/values/group-age.core.ts";
export type { GroupFilter } from "./settings/values/group-filter.core.ts";
export { dockerHub, parseHostAliases, parseMirrorHost } from "./settings/values/hosts.core.ts";
export { isSameIssuer, issuerName, unsafeUrlReason } from "./settings/values/issuer-url.core.ts";
export {
  defaultPullRetentionMs,
  parsePullRetention,
  purgeAuditLog,
} from "./settings/values/pull-retention.core.ts";
export { parseScrubInterval, parseScrubRate } from "./settings/values/scrub-values.core.ts";
export { parseServerUrls, serverUrlsRule } from "./settings/values/servers.core.ts";
export { parseSyslogEndpoint, syslogLine } from "./settings/values/syslog.core.ts";
export * as baseTableFiles from "./table-files.ts";
