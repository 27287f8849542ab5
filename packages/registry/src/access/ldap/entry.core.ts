// Reads a user from a directory entry: its identifiers, the profile and the account's state.

import {
  comparableDn,
  type EntryIdentity,
  idAttributes,
  subjectsOf,
} from "../users/entry-identity.core.ts";

export interface Entry {
  readonly dn: string;
  /** The values by attribute name in lower case. */
  readonly attributes: ReadonlyMap<string, readonly Buffer[]>;
  /** For each attribute of which the server sent only a part, the index of the next value. */
  readonly nextRanges?: ReadonlyMap<string, number>;
}

export interface DirectoryUser {
  readonly dn: string;
  /** The subject of a new account: `ATTRIBUTE:HEX`, or else `dn:DN`. */
  readonly subject: string;
  readonly identity: EntryIdentity;
  readonly name: string;
  readonly realName: string;
  /** Empty if the entry has no address. */
  readonly email: string;
  readonly isDisabled: boolean;
}

/** A longer identifier is ignored. */
const idBytesMax = 1_000;

export const userAttributes: readonly string[] = [
  ...idAttributes,
  "createTimestamp",
  "displayName",
  "cn",
  "mail",
  "email",
  "userAccountControl",
  "accountExpires",
  "nsAccountLock",
  "pwdAccountLockedTime",
];

export function textsOf(entry: Entry, attribute: string): string[] {
  const values = entry.attributes.get(attribute.toLowerCase()) ?? [];
  return values.map((value) => value.toString().trim()).filter((text) => text !== "");
}

/** Returns null if the entry has no readable value of `nameAttribute`. */
export function userOf(entry: Entry, nameAttribute: string, nowMs: number): DirectoryUser | null {
  const [name] = textsOf(entry, nameAttribute);
  if (name === undefined) return null;
  const [realName = name] = [...textsOf(entry, "displayName"), ...textsOf(entry, "cn")];
  const addresses = [...textsOf(entry, "mail"), ...textsOf(entry, "email")];
  const identity = identityOf(entry);
  const [id] = subjectsOf({ ids: identity.ids });
  return {
    dn: entry.dn,
    subject: id ?? `dn:${entry.dn.toLowerCase()}`,
    identity,
    name,
    realName,
    email: addresses[0] ?? (name.includes("@") ? name : ""),
    isDisabled: isDisabled(entry, nowMs),
  };
}

export function identityOf(entry: Entry): EntryIdentity {
  const ids = idAttributes.flatMap((attribute) => {
    const value = entry.attributes.get(attribute.toLowerCase())?.[0];
    const isUsable = value !== undefined && value.length > 0 && value.length <= idBytesMax;
    return isUsable ? [[attribute, value.toString("hex")]] : [];
  });
  const createdMs = parseTime(textsOf(entry, "createTimestamp")[0] ?? "");
  const created = Number.isNaN(createdMs) ? {} : { createdMs };
  return { ids: Object.fromEntries(ids), dn: comparableDn(entry.dn), ...created };
}

/** Parses a generalized time (RFC 4517) with seconds, and drops the fraction. Returns NaN for another. */
function parseTime(text: string): number {
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(?:[.,]\d+)?(Z|[+-]\d{4})$/;
  return parts.test(text) ? Date.parse(text.replace(parts, "$1-$2-$3T$4:$5:$6$7")) : Number.NaN;
}

/** The ACCOUNTDISABLE flag of Active Directory's userAccountControl. */
const accountDisabledFlag = 0x2;
/** Active Directory counts time in units of 100 ns since 1601. */
const unitsPerMs = 10_000;
const msFrom1601To1970 = 11_644_473_600_000;
/** OpenLDAP's password policy uses this time for a lock that only an administrator can lift. */
const lockedForever = "000001010000Z";

/**
 * A temporary lockout after wrong passwords does not count, because anyone can cause one and would
 * thereby revoke the user's sessions and tokens.
 */
function isDisabled(entry: Entry, nowMs: number): boolean {
  const first = (attribute: string) => textsOf(entry, attribute)[0] ?? "";
  if ((Number(first("userAccountControl")) & accountDisabledFlag) !== 0) return true;
  const expires = Number(first("accountExpires"));
  if (expires > 0 && expires / unitsPerMs - msFrom1601To1970 <= nowMs) return true;
  if (first("nsAccountLock").toLowerCase() === "true") return true;
  return first("pwdAccountLockedTime") === lockedForever;
}
