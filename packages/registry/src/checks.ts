// The registry's checks of a request that need no stored data, so that a client can run them first.

export { parseRepositoryName } from "@sampan/oci/model";
export { newPasswordWeakness } from "./access/auth/passwords/passwords.ts";
export { robotNameGrammar } from "./access/auth/robots/robot-login.ts";
export { robotSecretWeakness } from "./access/auth/robots/robot-secrets.ts";
export { parseGroup } from "./access/groups/group.core.ts";
export {
  permissionsProblem,
  roleCatalogue,
  roleNameProblem,
} from "./access/roles/custom-role.ts";
export { skeletonsOf } from "./access/users/look-alike.core.ts";
export {
  importedNameProblem,
  profileProblem,
  userNameProblem,
} from "./access/users/user-profile.core.ts";
export { parseRule as parseWorkloadRule } from "./access/workload-identity/rule-request.api.ts";
export { normalizeDn } from "./base/core/distinguished-name.ts";
export {
  isInDoubt,
  literalSpelling,
  type PatternScope,
  patternProblem,
} from "./base/core/pattern-check.ts";
export { equivalentPatterns } from "./base/core/pattern-equivalent.ts";
export { parseProjectName } from "./base/core/project-name.ts";
export {
  ofPublic as publicPermissions,
  permissionsOfRole,
  roleOfId,
  type Subject,
} from "./base/core/rbac.ts";
export { compileRegex } from "./base/core/re2.ts";
export { parseRepositoryLimit } from "./base/core/repository-limit.ts";
export {
  missingForRobot,
  missingForRole,
  projectCatalogue,
  systemCatalogue,
  type WantedGrant,
} from "./base/core/robot-permissions.ts";
export { normalizeTrashSetting, parseTrashPeriod } from "./base/core/trash-period.ts";
export { parseCron } from "./base/jobs/cron.ts";
export { isWeaker, whyWeaker } from "./base/settings/policies/minimums.ts";
export { vulnerabilityKey } from "./base/settings/projects/allowlist.core.ts";
export { isProxyKey } from "./base/settings/projects/project-metadata.api.ts";
export {
  filterChangeProblem,
  parseRepositoryFilter,
} from "./base/settings/projects/repository-filter.ts";
export {
  absentItems,
  type Configuration,
  checkChange,
  combinationFault,
  configurationItems,
  defaultConfiguration,
} from "./base/settings/system/configuration.core.ts";
export { parseMirrorHost } from "./base/settings/values/hosts.core.ts";
export { immutableRulesMax } from "./content/immutability/immutability.core.ts";
export {
  nameProblem as preheatNameProblem,
  parseAuth as parsePreheatAuth,
  parseEndpoint,
} from "./delivery/preheat/instance.core.ts";
export { parseSettings as parsePreheatSettings } from "./delivery/preheat/policy.core.ts";
export { parseRules as parseRetentionRules } from "./delivery/retention/rules.api.ts";
export { parsePolicy as parseWebhookPolicy } from "./delivery/webhooks/policy-request.api.ts";
export {
  changeDraft as changeRegistryDraft,
  checkTarget as checkRegistryDraft,
  newDraft as newRegistryDraft,
} from "./remote/registries/registry-draft.api.ts";
export { parseRegistryUrl, registryTypes } from "./remote/registries/registry-type.core.ts";
export { parsePlatforms } from "./remote/replication/policies/platforms.core.ts";
export { parsePolicyRequest } from "./remote/replication/policies/policy-request.api.ts";
export { parseTarget as parseScannerTarget } from "./security/scanners/registration.core.ts";
export { parseSignerRequest, signerRequestOf } from "./security/signing/signers-request.api.ts";
