// The extension point for outside login providers. A feature returns one as its `loginProvider`, and
// `auth_mode` selects the one in use. A provider only reports what the directory or issuer says;
// external-logins.ts decides what that means for an account. Its methods do not throw if the
// provider is down, and each of them has a timeout.

import type { Configuration } from "../../../base/index.ts";
import type { ProviderGroup } from "../../groups/group.core.ts";
import type { EntryIdentity } from "../../users/entry-identity.core.ts";
import type { ExternalUser, ProviderName } from "../../users/users.store.ts";

export type { ProviderName };

/** A person as the provider describes them. */
export interface ExternalProfile {
  /** Identifies the person within the issuer: `sub`, or the best readable identifier of an entry. */
  readonly subject: string;
  /** A directory's subjects change with the search account's rights, so there this decides. */
  readonly entry?: EntryIdentity;
  /** The top entries of the directory that answered, which identify it. */
  readonly directory?: readonly EntryIdentity[];
  /** The user name of a new account. An existing account keeps its name. */
  readonly name: string;
  /** Empty if unknown. */
  readonly email: string;
  readonly realName: string;
  readonly groups: readonly ProviderGroup[];
  /** The person is in the administrator group. */
  readonly admin: boolean;
}

export interface Active {
  readonly status: "active";
  readonly profile: ExternalProfile;
}

/** The provider is unreachable or misconfigured. */
export interface Unavailable {
  readonly status: "unavailable";
  /** For the server's log. It must not contain a secret. */
  readonly reason: string;
}

export type PasswordVerdict =
  | Active
  /** The name is unknown or the password is wrong. */
  | { readonly status: "wrong" }
  /** The attempt counts as a guess, unless it failed before the password was sent. */
  | (Unavailable & { readonly beforePassword?: boolean });

export type BearerVerdict =
  | {
      readonly status: "valid";
      readonly subject: string;
      readonly issuedMs: number;
      readonly expiresMs: number;
    }
  | { readonly status: "wrong" }
  | Unavailable;

/** `removed`: the provider no longer confirms the user, who has no access until it does again. */
export type RecheckVerdict = Active | { readonly status: "removed" } | Unavailable;

export type LookupVerdict = Active | { readonly status: "unknown" } | Unavailable;

export type GroupVerdict =
  | { readonly status: "found"; readonly name: string }
  | { readonly status: "unknown" }
  | Unavailable;

export interface LoginProvider {
  readonly name: ProviderName;
  /**
   * Names the issuer or directory in which subjects are unique. Accounts of another issuer have no
   * access. Does no IO.
   */
  issuer(configuration: Configuration): string;
  /** Asks whether the user still exists. A process makes one call at a time for each user. */
  recheck(configuration: Configuration, user: ExternalUser): Promise<RecheckVerdict>;
  /** Runs inside the login throttle. The password is never empty. */
  checkPassword?(
    configuration: Configuration,
    credentials: { readonly name: string; readonly password: string },
  ): Promise<PasswordVerdict>;
  /** Checks a bearer token that is not one of the registry's own. */
  checkBearer?(configuration: Configuration, token: string): Promise<BearerVerdict>;
  /** Finds a person who has not logged in yet, so that they can be added to a project. */
  lookUp?(configuration: Configuration, name: string): Promise<LookupVerdict>;
  /** Finds a group by its DN. */
  lookUpGroup?(configuration: Configuration, dn: string): Promise<GroupVerdict>;
}
