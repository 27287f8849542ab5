// Keys of users. The layout of all keys is in meta/keys.ts.

import type { Key, Range } from "@sampan/kv/txn";
import { computeDigest } from "@sampan/oci/model";
import { digestSegment, textSegment, u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, keyPrefixes, under, underAfter } from "../../meta/keys.ts";
import { type EntryIdentity, subjectsOf } from "./entry-identity.core.ts";
import { skeletonsOf } from "./look-alike.core.ts";

export function userKey(name: string): Key {
  return bytes(keyPrefixes.user + textSegment(name));
}

export function userIdKey(id: number): Key {
  return bytes(keyPrefixes.userId + u32Segment(id));
}

/** `email` must be in lower case. */
export function userEmailKey(email: string): Key {
  return bytes(keyPrefixes.userEmail + textSegment(email));
}

export function usersRange(after: string | null): Range {
  return underAfter(keyPrefixes.user, after);
}

// Kind 1: digest of a skeleton of the name, id:u32 → (empty). The digest bounds the key's length. The ID
// is part of the key because directory users and users of earlier releases may share a skeleton.

export function lookAlikeKeys(name: string, id: number): Key[] {
  return lookAlikePrefixes(name).map((prefix) => bytes(prefix + u32Segment(id)));
}

/** Returns the ID at the end of a look-alike key or an entry key. */
export function userIdIn(key: Key): number {
  return Buffer.from(key).readUInt32BE(key.length - 4);
}

/** Returns the ranges that contain a key for each user whose name looks like `name`. */
export function lookAlikeRanges(name: string): Range[] {
  return lookAlikePrefixes(name).map((prefix) => under(prefix));
}

function lookAlikePrefixes(name: string): string[] {
  return skeletonsOf(name).map(
    (skeleton) => featurePrefix("users", 1) + digestSegment(computeDigest(Buffer.from(skeleton))),
  );
}

/** Kind 1 of `externalUsers`: digest of the provider, issuer and subject → the user's name. */
export function externalUserKey(id: {
  readonly provider: string;
  readonly issuer: string;
  readonly subject: string;
}): Key {
  const text = JSON.stringify([id.provider, id.issuer, id.subject]);
  return bytes(featurePrefix("externalUsers", 1) + digestSegment(computeDigest(Buffer.from(text))));
}

// Kind 2 of `externalUsers`: digest of an identifier or the DN of a directory entry, id:u32 → (empty). The
// ID is part of the key because a DN can pass from one person to another.

export function entryKeys(entry: EntryIdentity | undefined, id: number): Key[] {
  const subjects = entry === undefined ? [] : subjectsOf(entry);
  return subjects.map((subject) => bytes(entryPrefix(subject) + u32Segment(id)));
}

export function entryRange(subject: string): Range {
  return under(entryPrefix(subject));
}

function entryPrefix(subject: string): string {
  return featurePrefix("externalUsers", 2) + digestSegment(computeDigest(Buffer.from(subject)));
}
