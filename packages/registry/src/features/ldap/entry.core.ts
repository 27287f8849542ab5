// Reads a user from a directory entry: the stable identifier, the profile and the account's state.

export interface Entry {
  readonly dn: string;
  /** The values by attribute name in lower case. */
  readonly attributes: ReadonlyMap<string, readonly Buffer[]>;
  /** For each attribute of which the server sent only a part, the index of the next value. */
  readonly nextRanges?: ReadonlyMap<string, number>;
}

export interface DirectoryUser {
  readonly dn: string;
  /** Identifies the entry, also after it is renamed or moved: `ATTRIBUTE:HEX`, or else `dn:DN`. */
  readonly subject: string;
  readonly name: string;
  readonly realName: string;
  /** Empty if the entry has no address. */
  readonly email: string;
  readonly isDisabled: boolean;
}

/**
 * The identifiers that OpenLDAP, Active Directory, FreeIPA and 389 Directory Server assign. The
 * standard one (RFC 4530) comes first, because a server that has it may let users write the others.
 */
export const idAttributes = ["entryUUID", "objectGUID", "ipaUniqueID", "nsUniqueId"] as const;

export const userAttributes: readonly string[] = [
  ...idAttributes,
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
  return {
    dn: entry.dn,
    subject: subjectOf(entry),
    name,
    realName,
    email: addresses[0] ?? (name.includes("@") ? name : ""),
    isDisabled: isDisabled(entry, nowMs),
  };
}

function subjectOf(entry: Entry): string {
  for (const attribute of idAttributes) {
    const value = entry.attributes.get(attribute.toLowerCase())?.[0];
    if (value !== undefined && value.length > 0) return `${attribute}:${value.toString("hex")}`;
  }
  return `dn:${entry.dn.toLowerCase()}`;
}

/** Returns the attribute and value that find the subject's entry, or null for a `dn:` subject. */
export function idOfSubject(subject: string): { attribute: string; value: Buffer } | null {
  const attribute = idAttributes.find((name) => subject.startsWith(`${name}:`));
  if (attribute === undefined) return null;
  return { attribute, value: Buffer.from(subject.slice(attribute.length + 1), "hex") };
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
