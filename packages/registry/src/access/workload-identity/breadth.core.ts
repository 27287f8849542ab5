// Refuses rules that strangers would match. A public issuer signs tokens for all of its customers,
// and each of them chooses its own audience, branch names and workflow names. So a rule must
// require a claim that only the owner of one account can get.

import type { ClaimPatterns } from "./rule.core.ts";

/** Maps a claim's name to the form of a pattern that confines it to one account. */
type OwnerClaims = Readonly<Record<string, RegExp>>;

const exact = /^[^*]+$/;
/** The slash matters: anybody can register a name that `acme*` matches. */
const ownerPath = /^[^*/]+\//;
const exactOrOwnerPath = /^[^*/]+(?:\/|$)/;

const githubSubject = /^(?:repo:[^*/]+\/|repository_(?:owner|owner_id|id):[^*:]+(?::|$))/;
const gitlabSubject = /^(?:project_path:[^*/]+\/|project_id:\d+:)/;
const organizationSubject = /^organization:[^*:]+:/;

interface PublicIssuer {
  readonly url: RegExp;
  readonly example: string;
  readonly ownerClaims: OwnerClaims;
}

const publicIssuers: readonly PublicIssuer[] = [
  {
    // An issuer with a path belongs to one enterprise.
    url: /^https:\/\/token\.actions\.githubusercontent\.com\/*$/i,
    example: "repository=OWNER/NAME",
    // `job_workflow_ref` is absent, because anybody can call a public reusable workflow.
    ownerClaims: {
      sub: githubSubject,
      repository: ownerPath,
      repository_id: exact,
      repository_owner: exact,
      repository_owner_id: exact,
      workflow_ref: ownerPath,
      enterprise: exact,
      enterprise_id: exact,
    },
  },
  {
    url: /^https:\/\/gitlab\.com\/*$/i,
    example: "project_path=GROUP/PROJECT",
    ownerClaims: {
      sub: gitlabSubject,
      project_path: ownerPath,
      project_id: exact,
      namespace_path: exactOrOwnerPath,
      namespace_id: exact,
    },
  },
  {
    url: /^(?:https:\/\/)?accounts\.google\.com\/*$/i,
    example: "sub=UNIQUE_ID",
    ownerClaims: { sub: exact, email: /^(?:[^*]+|[^@]+@[^*]+\.iam\.gserviceaccount\.com)$/ },
  },
  {
    url: /^https:\/\/agent\.buildkite\.com\/*$/i,
    example: "organization_slug=NAME",
    ownerClaims: { sub: organizationSubject, organization_slug: exact, organization_id: exact },
  },
  {
    url: /^https:\/\/app\.terraform\.io\/*$/i,
    example: "terraform_organization_name=NAME",
    ownerClaims: {
      sub: organizationSubject,
      terraform_organization_name: exact,
      terraform_organization_id: exact,
    },
  },
];

/** Claims that are the same for all users of an issuer, or that each of them can choose. */
const sharedClaims: ReadonlySet<string> = new Set(
  (
    "iss aud exp iat nbf jti ref ref_type ref_path ref_protected base_ref head_ref sha " +
    "environment environment_protected deployment_tier event_name pipeline_source workflow " +
    "job_workflow_ref runner_environment repository_visibility project_visibility email_verified"
  ).split(" "),
);

/** Returns why strangers would match the rule, or null if it is confined to an account. */
export function tooBroadReason(issuer: string, claims: ClaimPatterns): string | null {
  const known = publicIssuers.find(({ url }) => url.test(issuer));
  const confines = (name: string, pattern: string) =>
    known === undefined
      ? mayConfine(name, pattern)
      : Object.hasOwn(known.ownerClaims, name) && known.ownerClaims[name]?.test(pattern) === true;
  const isConfined = Object.entries(claims).some(([name, patterns]) =>
    patterns.every((pattern) => confines(name, pattern)),
  );
  if (isConfined) return null;
  return (
    `other users of ${issuer} could get a token that matches; require a claim that names your ` +
    `account, with no * in or before that name, such as ${known?.example ?? "sub=SUBJECT"}`
  );
}

/** Judges a claim of an unknown issuer, which may be a company's own GitHub or GitLab. */
function mayConfine(name: string, pattern: string): boolean {
  if (sharedClaims.has(name)) return false;
  if (name === "sub" && /^(?:repo|project_path)[:*]/.test(pattern)) {
    return githubSubject.test(pattern) || gitlabSubject.test(pattern);
  }
  return !pattern.startsWith("*") || /^\*@[^*]+$/.test(pattern);
}
