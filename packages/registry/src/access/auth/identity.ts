// The identity of a client whose credential has been verified.

import type { RepositoryName } from "@sampan/oci/model";
import type { Limit, RepositoryAction, RobotGrant } from "../../base/index.ts";
import { isAdministrator, type User } from "../users/users.store.ts";

export type Identity =
  | { readonly type: "anonymous" }
  | {
      readonly type: "user";
      readonly name: string;
      readonly id: number;
      /**
       * An unrestricted administrator. Always false with a limit, which has its own `admin` flag.
       */
      readonly admin: boolean;
      readonly limit?: Limit & { readonly admin: boolean };
      /** When the access token or ID token expires, in milliseconds since the epoch, if it does. */
      readonly expiresMs?: number;
      /** Set for an external user, whom the provider must confirm (external-rechecks.ts). */
      readonly external?: ExternalRef;
      readonly credentialRef?: CredentialRef;
    }
  /** `name` is the login name: `robot$ci`, `robot$team-a+ci`. */
  | {
      readonly type: "robot";
      readonly name: string;
      readonly id: number;
      readonly grants: readonly RobotGrant[];
      /** When the robot expires, in milliseconds since the epoch. Absent if it never does. */
      readonly expiresMs?: number;
      readonly credentialRef?: CredentialRef;
    }
  /** `name` is null for an anonymous token. */
  | {
      readonly type: "token";
      readonly name: string | null;
      readonly access: readonly TokenAccess[];
      readonly external?: ExternalRef;
      readonly credentialRef?: CredentialRef;
    };

/**
 * The credential behind an identity: the record to revalidate and the fingerprint that it must
 * still have (revalidation.ts). Absent if no credential was required.
 */
export type CredentialRef =
  | PasswordRef
  /** `stamp` is the fingerprint of the CLI secret's hash. */
  | { readonly type: "cli-secret"; readonly userId: number; readonly stamp: string }
  /** An ID token of the OIDC provider. `stamp` is as for a password. */
  | {
      readonly type: "id-token";
      readonly userId: number;
      readonly stamp: string;
      readonly expiresMs: number;
    }
  | {
      readonly type: "access-token";
      readonly userId: number;
      readonly tokenId: number;
      readonly stamp: string;
    }
  /** `stamp` is the fingerprint of the secret's hash. */
  | { readonly type: "robot"; readonly robotId: number; readonly stamp: string }
  | WorkloadRef
  /** An external scanner (scanner-credential.ts). It has no record and is valid until it expires. */
  | { readonly type: "scanner"; readonly repository: RepositoryName; readonly expiresMs: number }
  /** The same for a preheat provider (preheat-credential.ts). */
  | { readonly type: "preheat"; readonly repository: RepositoryName; readonly expiresMs: number };

export interface PasswordRef {
  readonly type: "password";
  readonly userId: number;
  /** The fingerprint of the password hash. */
  readonly stamp: string;
  /** The second factor whose code the login gave. */
  readonly factorId?: string | undefined;
}

/** Returns null unless a user logged in with a password or at the provider. */
export function passwordRefOf(identity: Identity): PasswordRef | null {
  const ref = identity.type === "user" ? identity.credentialRef : undefined;
  return ref?.type === "password" ? ref : null;
}

/** A login with a workload's token (workload-login.ts). `stamp` is the revision of the rule. */
export interface WorkloadRef {
  readonly type: "robot";
  readonly robotId: number;
  readonly stamp: string;
  readonly expiresMs: number;
}

/** An external user, and the confirmation that the identity's permissions come from. */
export interface ExternalRef {
  readonly userId: number;
  readonly confirmedMs: number;
}

/** The credential is correct, but its user is disabled. A wrong credential never reveals this. */
export interface UserDisabled {
  readonly code: "user-disabled";
  readonly user: string;
  /** Absent if an administrator disabled the user. The others apply to external users. */
  readonly cause?: "removed" | "other-provider" | "other-issuer";
}

/** Returns the identity of a user with all of their permissions. */
export function accountIdentity(
  user: User,
  credentialRef: CredentialRef,
): Identity & { readonly type: "user" } {
  const { id, name } = user;
  const expiry = credentialRef.type === "id-token" ? { expiresMs: credentialRef.expiresMs } : {};
  const admin = isAdministrator(user);
  const identity = { type: "user", name, id, admin, credentialRef, ...expiry } as const;
  if (user.external === undefined) return identity;
  return { ...identity, external: { userId: id, confirmedMs: user.external.confirmedMs } };
}

/** Returns true for a login with an outside issuer's token: a user's ID token, or a workload's. */
export function usesOidcToken(identity: Identity): boolean {
  const ref = identity.type === "anonymous" ? undefined : identity.credentialRef;
  return ref?.type === "id-token" || (ref?.type === "robot" && "expiresMs" in ref);
}

/** Returns the external user behind an identity, or null if there is none. */
export function externalRefOf(identity: Identity): ExternalRef | null {
  return identity.type === "user" || identity.type === "token" ? (identity.external ?? null) : null;
}

export const anonymous: Identity = { type: "anonymous" };

/** Returns true if the client has sent no credential, or a token that it got without a login. */
export function isAnonymous(identity: Identity): boolean {
  return identity.type === "anonymous" || identity.name === null;
}

/** Returns the name for the audit log: the account's name, or `anonymous`. */
export function actorOf(identity: Identity): string {
  return identity.type === "anonymous" ? "anonymous" : (identity.name ?? "anonymous");
}

/** Returns the one repository that an external scanner may pull, or null for any other caller. */
export function scannedRepositoryOf(identity: Identity): RepositoryName | null {
  if (identity.type === "anonymous" || identity.credentialRef?.type !== "scanner") return null;
  return identity.credentialRef.repository;
}

/** Returns the one repository to which a scanner or a preheat provider is confined, or null. */
export function onlyRepositoryOf(identity: Identity): RepositoryName | null {
  const ref = identity.type === "anonymous" ? undefined : identity.credentialRef;
  return ref?.type === "scanner" || ref?.type === "preheat" ? ref.repository : null;
}

/** Returns true if the token grants all of the actions on the resource. */
export function grants(
  access: readonly TokenAccess[],
  type: "repository" | "registry",
  need: { readonly name: string; readonly actions: readonly (RepositoryAction | "*")[] },
): boolean {
  const own = access.filter((entry) => entry.type === type && entry.name === need.name);
  return need.actions.every((action) => own.some((entry) => entry.actions.includes(action)));
}

/** What the bearer may do, as it was granted when the token was issued. */
export interface TokenAccess {
  readonly type: string;
  readonly name: string;
  readonly actions: readonly string[];
}
