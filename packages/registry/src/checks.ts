// The registry's checks of a request that need no stored data, so that a client can run them first.

export { parseRepositoryName } from "@sampan/oci/model";
export { newPasswordWeakness } from "../auth/passwords/passwords.ts";
export { robotNameGrammar } from "../auth/robots/robot-login.ts";
export { robotSecretWeakness } from "../auth/robots/robot-secrets.ts";
export { normalizeDn } from "../core/distinguished-name.ts";
export {
  isInDoubt,
  literalSpelling,
  type PatternScope,
  patternProblem,
} from "../core/pattern-check.ts";
export { equivalentPatterns } from "../core/pattern-equivalent.ts";
export { parseProjectName } from "../core/project-name.ts";
export {
  ofPublic as publicPermissions,
  permissionsOfRole,
  roleOfId,
  type Subject,
} from "../core/rbac.ts";
export { compileRegex } from "../core/re2.ts";
export { parseRepositoryLimit } from "../core/repository-limit.ts";
export {
  missingForRobot,
  missingForRole,
  projectCatalogue,
  systemCatalogue,
  type WantedGrant,
} from "../core/robot-permissions.ts";
export { normalizeTrashSetting, parseTrashPeriod } from "../core/trash-period.ts";
export {
  absentItems,
  type Configuration,
  checkChange,
  combinationFault,
  configurationItems,
  defaultConfiguration,
} from "../features/configuration/configuration.core.ts";
export { parseGroup } from "../features/groups/group.core.ts";
export { immutableRulesMax } from "../features/immutability/immutability.core.ts";
export {
  nameProblem as preheatNameProblem,
  parseAuth as parsePreheatAuth,
  parseEndpoint,
} from "../features/preheat/instance.core.ts";
export { parseSettings as parsePreheatSettings } from "../features/preheat/policy.core.ts";
export { vulnerabilityKey } from "../features/projects/allowlist.core.ts";
export { isProxyKey } from "../features/projects/project-metadata.api.ts";
export {
  filterChangeProblem,
  parseRepositoryFilter,
} from "../features/proxy-cache/repository-filter.ts";
export {
  changeDraft as changeRegistryDraft,
  checkTarget as checkRegistryDraft,
  newDraft as newRegistryDraft,
} from "../features/registries/registry-draft.api.ts";
export { parseRegistryUrl, registryTypes } from "../features/registries/registry-type.core.ts";
export { parsePlatforms } from "../features/replication/policies/platforms.core.ts";
export { parsePolicyRequest } from "../features/replication/policies/policy-request.api.ts";
export { parseRules as parseRetentionRules } from "../features/retention/rules.api.ts";
export {
  permissionsProblem,
  roleCatalogue,
  roleNameProblem,
} from "../features/roles/custom-role.ts";
export { parseMirrorHost } from "../features/routing/hosts.core.ts";
export { parseTarget as parseScannerTarget } from "../features/scanners/registration.core.ts";
export { parseSignerRequest, signerRequestOf } from "../features/signing/signers-request.api.ts";
export { isWeaker, whyWeaker } from "../features/system-policy/minimums.ts";
export { skeletonsOf } from "../features/users/look-alike.core.ts";
export {
  importedNameProblem,
  profileProblem,
  userNameProblem,
} from "../features/users/user-profile.core.ts";
export { parsePolicy as parseWebhookPolicy } from "../features/webhooks/policy-request.api.ts";
export { parseRule as parseWorkloadRule } from "../features/workload-identity/rule-request.api.ts";
export { parseCron } from "../jobs/cron.ts";
