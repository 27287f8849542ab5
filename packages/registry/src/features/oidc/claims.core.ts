// Reads a user's profile and groups from the claims of an ID token and of the UserInfo endpoint.

import type { GroupFilter } from "./group-filter.core.ts";

export type Claims = Readonly<Record<string, unknown>>;

export interface ClaimSettings {
  readonly oidc_user_claim: string;
  readonly oidc_groups_claim: string;
  readonly oidc_admin_group: string;
}

export interface Profile {
  readonly subject: string;
  readonly name: string;
  readonly email: string;
  readonly realName: string;
  readonly groups: readonly { readonly type: "oidc"; readonly name: string }[];
  readonly admin: boolean;
}

/** Longer names, addresses and group names are ignored. */
const textCharsMax = 255;

/** Returns only the claims that `profileOf` reads. */
export function usedClaims(claims: Claims, settings: ClaimSettings): Claims {
  const standard = ["name", "preferred_username", "email", "email_verified"];
  const used = [...standard, settings.oidc_user_claim, settings.oidc_groups_claim];
  return Object.fromEntries(Object.entries(claims).filter(([name]) => used.includes(name)));
}

/** The profile's name is empty if the claim is missing. */
export function profileOf(
  subject: string,
  claims: Claims,
  settings: ClaimSettings,
  filter: GroupFilter,
): Profile {
  const text = (claim: string): string => textsOf(claims[claim])[0]?.trim() ?? "";
  const { oidc_user_claim: userClaim, oidc_admin_group: adminGroup } = settings;
  const name = userClaim === "" ? text("name") || text("preferred_username") : text(userClaim);
  const groups = [...new Set(textsOf(claims[settings.oidc_groups_claim]))];
  return {
    subject,
    name: name.replace(/\s+/g, "_"),
    // An unverified address could be another person's, whose account would then get none.
    email: String(claims["email_verified"]) === "false" ? "" : text("email"),
    realName: text("name"),
    groups: groups.filter(filter).map((group) => ({ type: "oidc", name: group })),
    // As in Harbor, the filter does not apply to the administrators' group.
    admin: groups.includes(adminGroup),
  };
}

/** Some providers send a single group as a string. */
function textsOf(value: unknown): string[] {
  return [value]
    .flat()
    .filter((each) => typeof each === "string")
    .filter((each) => each !== "" && each.length <= textCharsMax);
}
