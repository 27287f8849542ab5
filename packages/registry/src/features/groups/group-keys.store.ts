// The keys of user groups, after `featurePrefix("groups", kind)`. Their roles are in features/members.
//
//   1  id:u32               the group
//   2  digest of identity   the group's id. The digest bounds the key's length.
//   3                       the number of groups

import type { Key, Range } from "@sampan/kv/txn";
import { computeDigest } from "@sampan/oci/model";
import { digestSegment, u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { type GroupFields, identityOf } from "./group.core.ts";

const groupPrefix = featurePrefix("groups", 1);

export const groupKey = (id: number): Key => bytes(groupPrefix + u32Segment(id));
export const groupCountKey = (): Key => bytes(featurePrefix("groups", 3));

export function groupIdentityKey(group: GroupFields): Key {
  const digest = computeDigest(Buffer.from(identityOf(group), "utf8"));
  return bytes(featurePrefix("groups", 2) + digestSegment(digest));
}

/** The groups from `firstId` on, ordered by id. */
export function groupsRange(firstId: number): Range {
  return { start: groupKey(firstId), end: under(groupPrefix).end };
}
