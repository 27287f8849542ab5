// The records of users, and their indexes.

import type { Key } from "@sampan/kv/txn";
import { computeDigest, type Digest } from "@sampan/oci/model";
import {
  digest,
  empty,
  fields,
  findRow,
  json,
  type Repair,
  type Table,
  table,
  text,
  u32,
} from "../../base/index.ts";
import type { SecondFactor } from "../second-factor/second-factor.core.ts";
import { type EntryIdentity, subjectsOf } from "./entry-identity.core.ts";
import { skeletonsOf } from "./look-alike.core.ts";

/** The administrator that the first start creates. It cannot be deleted or demoted. */
export const firstAdminId = 1;

export interface User {
  readonly id: number;
  readonly name: string;
  /** Empty if unknown, as for the first administrator. */
  readonly email: string;
  readonly realName: string;
  readonly comment: string;
  /** System administrators may do everything. */
  readonly admin: boolean;
  /** A disabled user cannot log in with any credential. */
  readonly disabled: boolean;
  /** The algorithm, parameters, salt and hash, in the format of passwords.ts. Never logged. */
  readonly passwordHash: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** A time on the day of its last recorded use. */
  readonly usedMs?: number;
  /** The name of the account that created it. Records of 0.4.0 lack it. */
  readonly creator?: string;
  /** Absent for a local user. With it, `passwordHash` matches no password. */
  readonly external?: External;
  /** The groups that the provider last reported. Absent for a local user. */
  readonly groupIds?: readonly number[];
  readonly imported?: ImportedUser;
  readonly secondFactor?: SecondFactor;
}

/** The fields that a change or an import can set. */
export type UserFields = Pick<User, "email" | "realName" | "comment" | "admin" | "disabled">;

/** What the next import of a user needs. */
export interface ImportedUser {
  /** Identifies the account in the other registry. */
  readonly origin: string;
  /** The fingerprint of the user's secret until one is imported or set. */
  readonly placeholder: string;
  /** The values that were last imported. `secret` and `tokens` are fingerprints. */
  readonly base: UserFields & Readonly<Record<"secret" | "tokens", string>>;
}

export type ProviderName = "ldap" | "oidc";

/** Identifies a person at an outside login provider. */
export interface ExternalId {
  readonly provider: ProviderName;
  readonly issuer: string;
  readonly subject: string;
  /** For a directory's user, everything that identifies the entry. The subject is only a part of it. */
  readonly entry?: EntryIdentity;
  /** For a repaired account, whose other fields here are placeholders: its ID in `externalUsers`. */
  readonly lostDigest?: Digest;
}

export interface External extends ExternalId {
  /** The user is in the provider's administrator group. This is independent of `User.admin`. */
  readonly admin: boolean;
  /** When the provider last confirmed the user, in milliseconds since the epoch. */
  readonly confirmedMs: number;
  /** The provider no longer confirms the user. */
  readonly removed?: true;
  /** The account was moved to this issuer, where its subject may be another person's. */
  readonly unverifiedMove?: true;
  readonly cliSecret?: CliSecret;
  /** ID tokens issued at or before this time, on the provider's clock, are refused. */
  readonly idTokensEndedMs?: number;
  /** When the user was last disabled, on the registry's clock. Earlier ID tokens are refused. */
  readonly disabledMs?: number;
}

/** What an OIDC user gives docker in place of a password. Never logged. */
export interface CliSecret {
  readonly hash: string;
  /** Encrypted, so that its owner can read it again. */
  readonly sealed: string;
}

/** `birthTs` identifies the creating transaction, so that a retry recognizes its own user. */
export type UserRecord = User & { readonly birthTs?: string };

/** A record of 0.5.0 or 0.6.0 with a second factor has this hash, and the real one in `guardedHash`. */
const guardHash = `$scrypt$ln=6,r=8,p=1$AAAA$${"A".repeat(43)}`;

/** Older records lack these fields. */
type OptionalField = "email" | "realName" | "comment" | "disabled";

const storedUser = json<
  Partial<UserRecord> & Omit<UserRecord, OptionalField> & { readonly guardedHash?: string }
>();

export const userRecords: Table<string, UserRecord> = table({
  prefix: "SU",
  key: text,
  value: {
    encode: (record: UserRecord) => storedUser.encode(record),
    decode(bytes): UserRecord {
      const { guardedHash = guardHash, ...stored } = storedUser.decode(bytes);
      const record =
        stored.passwordHash === guardHash ? { ...stored, passwordHash: guardedHash } : stored;
      return { ...record, email: "", realName: "", comment: "", disabled: false, ...record };
    },
  },
  name: "the user",
  repair: repairUser,
});

/**
 * The account becomes disabled and has no password. An external one keeps its subject, so that the
 * person cannot get a new account until an administrator deletes this one.
 */
async function repairUser(
  { transaction, nowMs, unusableHash }: Repair,
  name: string,
): Promise<UserRecord | null> {
  const isOwn = ({ value }: { readonly value: Named }) => value.name === name;
  const [byId, byEmail, bySubject] = await Promise.all([
    findRow(transaction, userIds, isOwn),
    findRow(transaction, userEmails, isOwn),
    findRow(transaction, externalUsers, isOwn),
  ]);
  if (!byId) {
    // The subject would otherwise log in as the next external user with this name.
    if (bySubject) externalUsers.delete(transaction, bySubject.id);
    if (byEmail) userEmails.delete(transaction, byEmail.id);
    return null;
  }
  const profile = { id: byId.id, name, email: byEmail?.id ?? "", realName: "", comment: "" };
  const access = { admin: byId.id === firstAdminId, disabled: true, passwordHash: unusableHash() };
  const login = bySubject && { external: { ...lostLogin, lostDigest: bySubject.id } };
  return { ...profile, ...access, ...login, createdMs: nowMs, updatedMs: nowMs };
}

/** No directory has this issuer, so no credential of the account works, even if it is enabled. */
const lostLogin: External = {
  provider: "ldap",
  issuer: "damaged",
  subject: "",
  admin: false,
  confirmedMs: 0,
};

interface Named {
  readonly name: string;
}

async function findName(
  { transaction }: Repair,
  matches: (user: User) => boolean,
): Promise<Named | null> {
  const user = await findRow(transaction, userRecords, ({ value }) => matches(value));
  return user && { name: user.id };
}

export const userIds = table({
  prefix: "Si",
  key: u32,
  value: json<Named>(),
  name: "the name of the user",
  repair: (repair, id) => findName(repair, (user) => user.id === id),
});

/** The address is in lower case. */
export const userEmails = table({
  prefix: "SE",
  key: text,
  value: json<Named>(),
  name: "the user with the email address",
  repair: (repair, email) => findName(repair, (user) => user.email.toLowerCase() === email),
});

/** A digest bounds the length of a key. */
export const digestOfText = (value: string): Digest => computeDigest(Buffer.from(value));

/** The ID is part of the key because directory users and users of earlier releases may share a skeleton. */
export const lookAlikes = table({
  prefix: ["users", 1],
  key: fields({ skeleton: digest, id: u32 }),
  value: empty,
  name: "the look-alike of a user name",
  repair: "delete",
});

export const skeletonDigestsOf = (name: string): Digest[] => skeletonsOf(name).map(digestOfText);

export function lookAlikeKeys(name: string, id: number): Key[] {
  return skeletonDigestsOf(name).map((skeleton) => lookAlikes.key({ skeleton, id }));
}

export const externalUsers = table({
  prefix: ["externalUsers", 1],
  key: digest,
  value: json<Named>(),
  name: "the user of the outside login",
  repair: (repair, id) =>
    findName(repair, ({ external }) => external !== undefined && externalDigestOf(external) === id),
});

export function externalDigestOf({ provider, issuer, subject, lostDigest }: ExternalId): Digest {
  return lostDigest ?? digestOfText(JSON.stringify([provider, issuer, subject]));
}

/**
 * Finds users by an identifier or the DN of their directory entry. The ID is part of the key because a
 * DN can pass from one person to another.
 */
export const entryUsers = table({
  prefix: ["externalUsers", 2],
  key: fields({ subject: digest, id: u32 }),
  value: empty,
  name: "the directory entry of a user",
  repair: "delete",
});

export function entryKeys(entry: EntryIdentity | undefined, id: number): Key[] {
  const subjects = entry === undefined ? [] : subjectsOf(entry);
  return subjects.map((subject) => entryUsers.key({ subject: digestOfText(subject), id }));
}

export const adminName = "admin";

export const adminId = 1;
