// Authentication and authorization failures, with their messages and challenges.

import type { RepositoryName } from "@sampan/oci/model";
import { type ErrorCode, projectOf, secondFactorPhrases } from "../../base/index.ts";
import type { BearerError } from "./challenge.ts";
import { basicChallenge, bearerChallenge } from "./challenge.ts";
import type { AccountRefused } from "./external/external-logins.ts";
import type { Identity, UserDisabled } from "./identity.ts";
import type { Need } from "./permissions/need.ts";
import type { PasswordAlone } from "./verification/password-alone.ts";
import type { RobotEnded, WorkloadFailure } from "./verification/secret-login.ts";
import type { VerifyFailure } from "./verification/verification.ts";

export type AuthFailure =
  /** 401, with the header `WWW-Authenticate: <challenge>`. */
  | {
      readonly code: "unauthorized";
      readonly message: string;
      readonly challenge: string;
      readonly errorCode?: ErrorCode;
      /** Anonymous access is off in the whole registry. */
      readonly isLoginRequired?: true;
    }
  /** 403 */
  | { readonly code: "denied"; readonly message: string }
  /** 429: too many wrong guesses, or too many passwords to check at once. */
  | { readonly code: "too-many-requests"; readonly message: string; readonly retryAfterS: number }
  /** 503: a transaction did not commit, or the login provider is down. */
  | { readonly code: "unavailable"; readonly message: string };

export const wrongPassword: AuthFailure = {
  code: "unauthorized",
  message: "wrong user name or password",
  challenge: basicChallenge,
  errorCode: "wrong-password",
};

export function robotEnded({ robot, how }: RobotEnded): AuthFailure {
  const message =
    how === "disabled"
      ? `the robot ${robot} is disabled; to enable it, run: sampan robot enable ${robot}`
      : `the robot ${robot} has expired; to renew it, run: sampan robot renew ${robot}`;
  return { code: "unauthorized", message, challenge: basicChallenge, errorCode: "login-refused" };
}

export function userDisabled({ user, cause }: UserDisabled): AuthFailure {
  const messages = {
    disabled: `the user ${user} is disabled; an administrator can run: sampan user enable ${user}`,
    removed: `the login provider no longer confirms the user ${user}; log in to the portal again`,
    "other-provider": `the user ${user} belongs to a login provider that is not in use; ask an administrator`,
    "other-issuer":
      `the user ${user} belongs to another OIDC issuer; if the provider's URL has changed, ` +
      "an administrator can run: sampan oidc move-accounts OLD_URL",
  };
  return {
    code: "unauthorized",
    message: messages[cause ?? "disabled"],
    challenge: basicChallenge,
    errorCode: (cause ?? "disabled") === "disabled" ? "user-disabled" : "login-refused",
  };
}

export function secondFactorMissing({
  user,
  step,
}: Pick<PasswordAlone, "user" | "step">): AuthFailure {
  const message =
    `the user ${user} ${secondFactorPhrases[step]}, so the password alone is refused; ` +
    "use an access token in its place, or run: sampan login";
  const errorCode = `second-factor-${step}` as const;
  return { code: "unauthorized", message, challenge: basicChallenge, errorCode };
}

export function accountRefused({ message }: AccountRefused): AuthFailure {
  return { code: "unauthorized", message, challenge: basicChallenge };
}

export const providerUnavailable: AuthFailure = {
  code: "unavailable",
  message:
    "cannot reach the login provider; try again, or ask an administrator to read the server's log",
};

export function workloadFailed({ code, message }: WorkloadFailure): AuthFailure {
  if (code === "issuer-unavailable") return { code: "unavailable", message };
  return { code: "unauthorized", message, challenge: basicChallenge };
}

export const unavailable: AuthFailure = {
  code: "unavailable",
  message: "cannot commit to the metadata store; try again",
};

export function tooMany(retryAfterS: number): AuthFailure {
  const message = `too many login attempts; try again in ${retryAfterS} s`;
  return { code: "too-many-requests", message, retryAfterS };
}

export function denied(need: Need, identity: Identity): AuthFailure {
  if (need.type !== "repository") return { code: "denied", message: "permission denied" };
  const isRobot =
    identity.type === "robot" ||
    (identity.type === "token" && identity.credentialRef?.type === "robot");
  const hint = need.actions.includes("push") ? `; ${pushHint(need.repository, isRobot)}` : "";
  const cause = `as this ${isRobot ? "robot" : "user"}${hint}`;
  return { code: "denied", message: unauthorizedText(need, cause) };
}

/** A token gets a new challenge instead of 403, so that the client requests one with this scope. */
export function insufficientAccess(origin: string, need: Need, identity: Identity): AuthFailure {
  if (identity.type === "anonymous") return challengeFor(origin, need, null);
  if (identity.type !== "token") return denied(need, identity);
  const challenge = challengeFor(origin, need, "insufficient_scope");
  // A client that is already logged in is not told to log in.
  return identity.name === null
    ? challenge
    : { ...challenge, message: denied(need, identity).message };
}

/** Uses the same error code as Harbor's read-only mode. */
export const readOnly: AuthFailure = {
  code: "denied",
  message: "the registry is in read-only mode; pushes and deletions are not allowed",
};

type RepositoryNeed = Need & { readonly type: "repository" };

/**
 * Starts with Harbor's text, which scripts match on. Harbor's has the phrase twice, and its own tests
 * match "action: push: unauthorized to access repository".
 */
function unauthorizedText(need: RepositoryNeed, cause: string): string {
  return `${unauthorizedPrefix(need)}: unauthorized to access repository ${cause}`;
}

function unauthorizedPrefix({ repository, actions }: RepositoryNeed): string {
  const action = actions.find((one) => one !== "pull") ?? "pull";
  return `unauthorized to access repository: ${repository}, action: ${action}`;
}

/** Adds Harbor's text to the rejection of a credential, if the request is for a repository. */
function rejected(need: Need, failure: AuthFailure): AuthFailure {
  if (need.type !== "repository") return failure;
  const message = unauthorizedText(need, `with these credentials: ${failure.message}`);
  return { ...failure, message };
}

/**
 * The hint is the same whether or not the project exists, so it does not reveal private projects.
 */
function pushHint(repository: RepositoryName, isRobot: boolean): string {
  const project = projectOf(repository);
  if (project === null) return namingHint(repository);
  if (isRobot) return `it needs the push permission in project ${project}`;
  return `pushing requires the developer role in project ${project}, and the project must exist`;
}

function namingHint(repository: RepositoryName): string {
  return `${repository} has no project: images are named PROJECT/NAME`;
}

/** `error` is the reason why the presented token was rejected, or null if there was no token. */
export function challengeFor(origin: string, need: Need, error: BearerError | null): AuthFailure {
  const challenge = challengeText(origin, need, error);
  if (error !== "invalid_token") return { code: "unauthorized", message: missing(need), challenge };
  const message = "the token is invalid or expired";
  return rejected(need, { code: "unauthorized", message, challenge });
}

/** The challenge is that of a private project, which every client can act on. */
export function loginRequired(origin: string, need: Need, identity: Identity): AuthFailure {
  return {
    code: "unauthorized",
    message: `${missing(need)}; anonymous access is off`,
    challenge: challengeText(origin, need, identity.type === "token" ? "insufficient_scope" : null),
    isLoginRequired: true,
  };
}

function missing(need: Need): string {
  if (need.type !== "repository") return "authentication required";
  const isUnqualified = need.actions.includes("push") && projectOf(need.repository) === null;
  const hint = isUnqualified ? `; ${namingHint(need.repository)}` : "";
  return `${unauthorizedPrefix(need)}: authentication required${hint}`;
}

function challengeText(origin: string, need: Need, error: BearerError | null): string {
  switch (need.type) {
    case "catalog":
      // A client without credentials gets Basic, as Harbor's clients expect. podman search sends a
      // token without a scope, and requests another only if a Bearer challenge names the scope.
      if (error === null) return basicChallenge;
      return bearerChallenge(origin, ["registry:catalog:*"], error);
    case "version":
      return bearerChallenge(origin, [], error);
    case "repository": {
      const scope = `repository:${need.repository}:${need.actions.join(",")}`;
      return bearerChallenge(origin, [scope], error);
    }
  }
}

export function verifyFailure(origin: string, need: Need, failure: VerifyFailure): AuthFailure {
  switch (failure.code) {
    case "wrong":
      if (failure.scheme === "basic") return rejected(need, wrongPassword);
      return challengeFor(origin, need, failure.scheme === "bearer" ? "invalid_token" : null);
    case "password-alone":
      return rejected(need, secondFactorMissing(failure));
    case "robot-ended":
      return rejected(need, robotEnded(failure));
    case "user-disabled":
      return rejected(need, userDisabled(failure));
    case "account-refused":
      return rejected(need, accountRefused(failure));
    case "provider-unavailable":
      return providerUnavailable;
    case "workload-refused":
    case "issuer-unavailable":
      return workloadFailed(failure);
    case "too-many":
      return tooMany(failure.retryAfterS);
    case "contended":
    case "undetermined":
      return unavailable;
  }
}
