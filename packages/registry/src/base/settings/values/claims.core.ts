// Reads a user's profile and groups from the claims of an ID token and of the UserInfo endpoint.

import { tryParseJsonObject } from "@sampan/env/parse";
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

/** Returns no claims if the token is not a JWT. */
export function unverifiedClaims(token: string): Claims {
  return tryParseJsonObject(Buffer.from(token.split(".")[1] ?? "", "base64url").toString()) ?? {};
}

export function issuedMsOf({ iat }: Claims): number {
  return typeof iat === "number" ? iat * 1000 : 0;
}

/** The settings that name a claim. */
export const claimItems = ["oidc_user_claim", "oidc_groups_claim"] as const;

/** Returns true if the name could be the path of a nested claim. */
export function isClaimPath(name: string): boolean {
  return /[./]/.test(name);
}

/**
 * Returns only the claims that Sampan reads. The names in `paths` are also looked up as nested claims.
 * Such a value gets a key of its own, so the results for two sources can be merged key by key.
 */
export function usedClaims(
  claims: Claims,
  settings: ClaimSettings,
  paths: readonly string[],
): Claims {
  const standard = ["name", "preferred_username", "email", "email_verified"];
  const used = [...standard, ...claimItems.map((item) => settings[item])];
  const entries = used.map((name) => {
    if (Object.hasOwn(claims, name)) return [name, claims[name]];
    return [nestedKey(name), paths.includes(name) ? valueAt(claims, name) : undefined];
  });
  const { oidc_groups_claim: groups } = settings;
  const isElsewhere =
    valueAt(claims["_claim_names"], groups) !== undefined ||
    (groups === "groups" && String(claims["hasgroups"]) === "true");
  if (isElsewhere) entries.push([overageKey(groups), true]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** Takes a result of `usedClaims`. Returns true if the user has groups that the provider left out. */
export function hasOverage(used: Claims, { oidc_groups_claim: groups }: ClaimSettings): boolean {
  return overageKey(groups) in used && claimOf(used, groups) === undefined;
}

function overageKey(claim: string): string {
  return `overage ${claim}`;
}

/** Reads a result of `usedClaims`. A top-level claim wins over a nested one from any source. */
export function claimOf(used: Claims, name: string): unknown {
  return Object.hasOwn(used, name) ? used[name] : used[nestedKey(name)];
}

/** Takes a result of `usedClaims`. */
export function withoutGroups(used: Claims, { oidc_groups_claim: groups }: ClaimSettings): Claims {
  const keys = [groups, nestedKey(groups)];
  return Object.fromEntries(Object.entries(used).filter(([key]) => !keys.includes(key)));
}

function nestedKey(path: string): string {
  return `nested ${path}`;
}

/**
 * A dot or slash separates two names or is part of one, as in `resource_access.my.client.roles`. The
 * longest name is tried first. The search visits each object at most once.
 */
export function valueAt(parent: unknown, path: string): unknown {
  if (typeof parent !== "object" || parent === null || Array.isArray(parent)) return undefined;
  const claims = parent as Claims;
  if (Object.hasOwn(claims, path)) return claims[path];
  for (const { index } of [...path.matchAll(/[./]/g)].reverse()) {
    const name = path.slice(0, index);
    if (!Object.hasOwn(claims, name)) continue;
    const value = valueAt(claims[name], path.slice(index + 1));
    if (value !== undefined) return value;
  }
  return undefined;
}

/** Takes a result of `usedClaims`. The profile's name is empty if the claim is missing. */
export function profileOf(
  subject: string,
  claims: Claims,
  settings: ClaimSettings,
  filter: GroupFilter,
): Profile {
  const text = (claim: string): string => textsOf(claimOf(claims, claim))[0]?.trim() ?? "";
  const { oidc_user_claim: userClaim, oidc_admin_group: adminGroup } = settings;
  const name = userClaim === "" ? text("name") || text("preferred_username") : text(userClaim);
  const groups = groupsOf(claims, settings);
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

/** Takes a result of `usedClaims`, and applies no filter. */
export function groupsOf(claims: Claims, settings: ClaimSettings): string[] {
  return [...new Set(textsOf(claimOf(claims, settings.oidc_groups_claim)))];
}

/** Some providers send a single group as a string. */
function textsOf(value: unknown): string[] {
  return [value]
    .flat()
    .filter((each) => typeof each === "string")
    .filter((each) => each !== "" && each.length <= textCharsMax);
}
