// What the areas above this one may import. README.md describes the area.

export { createAllowedMethods } from "./api/allowed-methods.ts";
export { denyAnonymous } from "./api/anonymous-access.ts";
export { scheduleState, viaRoute } from "./api/audit-state.ts";
export { authorize } from "./api/authorization.ts";
export { headersFor, identifyCaller } from "./api/caller.ts";
export { deleteIfCount, withConditions } from "./api/conditions.ts";
export { denyIfExpiring } from "./api/delegation.ts";
export {
  type ApiFailure,
  commitFailed,
  failed,
  tagImmutable,
  unauthorized,
  withCode,
} from "./api/failure.ts";
export type { Feature } from "./api/feature.ts";
export {
  boundsOf,
  type Condition,
  comparatorOf,
  containsIgnoringCase,
  type Filtered,
  matcherOf,
  matches,
  momentOf,
  operandsOf,
  parseFilter,
  parseSortKeys,
  type SortFields,
} from "./api/filter.ts";
export { jsonList, jsonTexts } from "./api/json-list.ts";
export { compileLazily } from "./api/lazy-validators.ts";
export {
  batchesOf,
  type IndexRequest,
  type Listing,
  listed,
  pageOfList,
  type ScanRequest,
  scanBatch,
  scanMatching,
} from "./api/listing.ts";
export { numberOf } from "./api/number.ts";
export { openApiRoute } from "./api/openapi.ts";
export {
  listedMax,
  normalizePaging,
  type PageQuery,
  pagedReply,
  pageOf,
  pageQuery,
  windowOf,
} from "./api/paging.ts";
export { parseBoolean } from "./api/query.ts";
export { ResponseLimits } from "./api/response-limits.ts";
export {
  type Admitted,
  type AnyReply,
  type ApiReply,
  type ApiRequest,
  type Audit,
  type Context,
  changeBy,
  type Encoded,
  type ETagSource,
  type ListReply,
  projectIn,
  projectParams,
  type ReadState,
  type Route,
  type RouteCall,
  reachedIn,
  read,
  reply,
  route,
  type Typed,
  withDeps,
} from "./api/route.ts";
export {
  createRouter,
  isSearch,
  reserved,
  routeOptionsOf,
  routerOptions,
  sendReply,
} from "./api/router.ts";
export { type Page, sortedPage } from "./api/sorted-page.ts";
export { requestActor, systemJobRoutes } from "./api/system-job.ts";
export { withWarnings } from "./api/unapplied.ts";
export { type Auth, type Caller, createAuth } from "./auth/auth.ts";
export { bearerChallenge } from "./auth/challenge.ts";
export { type Client, sourceOf } from "./auth/event-source.ts";
export { type AuthFailure, insufficientAccess, readOnly } from "./auth/failure.ts";
export {
  actorOf,
  grants,
  type Identity,
  isAnonymous,
  onlyRepositoryOf,
  scannedRepositoryOf,
} from "./auth/identity.ts";
export { createPasswords, generatePassword, passwordWeakness } from "./auth/passwords/passwords.ts";
export type { Need } from "./auth/permissions/need.ts";
export {
  administersProjects,
  allowedRepositories,
  isAdmin,
  subjectIn,
  subjectsIn,
} from "./auth/permissions/permissions.ts";
export {
  type ReachableProject,
  reachableProjects,
  seenProjects,
  seenRepositories,
} from "./auth/permissions/visible-projects.ts";
export { nameOf, sessionIn } from "./auth/sessions.ts";
export { createPreheatCredentials, preheatUser } from "./auth/tokens/preheat-credential.ts";
export { createScannerCredentials } from "./auth/tokens/scanner-credential.ts";
export { peekToken } from "./auth/tokens/tokens.ts";
export { revalidateMs } from "./auth/verification/credential-cache.ts";
export { parseAuthorization } from "./auth/verification/credentials.ts";
export { createAccessFeatures } from "./features.ts";
export { groupTypeIds } from "./groups/group.core.ts";
export { tieGroups } from "./groups/group-issuers.store.ts";
export { findGroupById } from "./groups/group-records.store.ts";
export { sealChangedSecrets } from "./keys/configuration-secrets.ts";
export { replaceRevivedKey } from "./keys/lost-revocations.ts";
export {
  ensureKey,
  generateKey,
  hasEnded,
  type OpenKey,
  requireMaster,
  unwrapRing,
  wrapRing,
} from "./keys/open-keys.store.ts";
export {
  keyRings,
  putRing,
  type Ring,
  type RingKind,
  readMasterId,
  readRing,
  ringKinds,
  type StoredKey,
} from "./keys/rings.store.ts";
export {
  keyOfSecret,
  openSecret,
  reseal,
  type Secret,
  sealedMarks,
  sealSecret,
  sealWith,
} from "./keys/sealed-secrets.ts";
export type { SwarmKeys } from "./keys/swarm-keys.ts";
export { sessionRecords, sessionSource } from "./logins/sessions.store.ts";
export {
  type Assignment,
  addMember,
  type GroupMember,
  listGroupMembers,
  listMembers,
  type Member,
  newMemberId,
  putMember,
  removeProjectMembers,
} from "./members/members.store.ts";
export { findRoles, listRoles, withOwnPermissions } from "./members/roles.store.ts";
export {
  type MembershipId,
  memberProjects,
  memberRecords,
  membershipKeys,
} from "./members/tables.store.ts";
export { deleteGrants } from "./oidc/grants.store.ts";
export { keepRobot, keptRobots } from "./robots/kept-robots.store.ts";
export {
  announceExpiry,
  expiryOf,
  removeProjectRobots,
  restoreRobot,
  scanRobots,
} from "./robots/robots.store.ts";
export { robotRecords } from "./robots/tables.store.ts";
export { roleRecords } from "./roles/role-records.store.ts";
export { denyRequirement } from "./second-factor/requirement.api.ts";
export { removeFactor } from "./second-factor/second-factor.store.ts";
export * as accessTableFiles from "./table-files.ts";
export { setPasswordHash } from "./users/password.store.ts";
export { adminId, adminName, userIds, userRecords } from "./users/tables.store.ts";
export {
  addUser,
  findUser,
  findUserById,
  findUserNames,
  listUsers,
  putLookAlikeKeys,
  putUserNumber,
} from "./users/users.store.ts";
export { createLazyRuleMatcher } from "./workload-identity/feature.ts";
export { workloadRules } from "./workload-identity/tables.store.ts";
