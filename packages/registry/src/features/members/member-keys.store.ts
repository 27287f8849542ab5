// Keys of project members. The layout of all keys is in meta/keys.ts.

import type { Key, Range } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { textSegment, u8Segment, u32Segment } from "../../meta/key-segments.ts";
import { bytes, keyPrefixes, under } from "../../meta/keys.ts";

/** The kinds of member. These numbers are stored. */
export const memberKinds = { user: 1, group: 2 } as const;

export function memberKey(project: ProjectName, userId: number): Key {
  return bytes(keyPrefixes.member + textSegment(project) + memberSegment(userId));
}

export function memberProjectKey(userId: number, project: ProjectName): Key {
  return bytes(keyPrefixes.memberProject + memberSegment(userId) + textSegment(project));
}

function memberSegment(userId: number): string {
  return u8Segment(memberKinds.user) + u32Segment(userId);
}

/** Returns the keys of a group's membership: the one under the project, and the one under the group. */
export function groupMembershipKeys(project: ProjectName, groupId: number): readonly [Key, Key] {
  return [
    bytes(keyPrefixes.member + textSegment(project) + groupSegment(groupId)),
    bytes(keyPrefixes.memberProject + groupSegment(groupId) + textSegment(project)),
  ];
}

function groupSegment(groupId: number): string {
  return u8Segment(memberKinds.group) + u32Segment(groupId);
}

/** The projects of the groups from `firstId` to `lastId`, ordered by group and project name. */
export function groupProjectsRange(firstId: number, lastId: number): Range {
  const { end } = under(keyPrefixes.memberProject + groupSegment(lastId));
  return { start: bytes(keyPrefixes.memberProject + groupSegment(firstId)), end };
}

/** Ordered by id. */
export function membersOfKindRange(project: ProjectName, kind: keyof typeof memberKinds): Range {
  return under(keyPrefixes.member + textSegment(project) + u8Segment(memberKinds[kind]));
}

/** Ordered by project name. */
export function allMembersRange(): Range {
  return under(keyPrefixes.member);
}

/** Ordered by kind and id. */
export function membersRange(project: ProjectName): Range {
  return under(keyPrefixes.member + textSegment(project));
}

/** Ordered by project name. */
export function memberProjectsRange(userId: number): Range {
  return under(keyPrefixes.memberProject + memberSegment(userId));
}
