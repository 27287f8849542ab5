// Reads user groups. groups.store.ts writes them.

import type { Reader } from "@sampan/kv/txn";
import { decodeJson } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { isSequenceNumber } from "../../meta/settings.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import type { GroupFields } from "./group.core.ts";
import { groupIdentityKey, groupKey, groupsRange } from "./group-keys.store.ts";

export const groupVersion = 1;
const pageSize = 5_000;

export interface Group extends GroupFields {
  readonly id: number;
  /** The only issuer or directory for whose users the group counts. If absent, it is the one in use. */
  readonly issuer?: string | undefined;
}

const decodeGroup = (value: Uint8Array) => decodeJson<Group>(value, groupVersion);
export const decodeId = (value: Uint8Array) => decodeJson<{ id: number }>(value, groupVersion).id;

export async function findGroupById(reader: Reader, id: number): Promise<Group | null> {
  const value = isSequenceNumber(id) ? await reader.get(groupKey(id)) : null;
  return value === null ? null : decodeGroup(value);
}

/** Omits deleted groups. At most `readKeysMax` ids. */
export async function findGroupsById(reader: Reader, ids: readonly number[]): Promise<Group[]> {
  const values = await reader.getMany(ids.map(groupKey));
  return values.filter((value) => value !== null).map(decodeGroup);
}

/** Finds an LDAP group by its DN, or an OIDC group by its name. */
export async function findGroup(reader: Reader, group: GroupFields): Promise<Group | null> {
  const value = await reader.get(groupIdentityKey(group));
  return value === null ? null : findGroupById(reader, decodeId(value));
}

/** Returns the matching groups, ordered by id. It reads all groups, at most `groupsMax`. */
export async function listGroups(
  reader: Reader,
  matches: (group: Group) => boolean,
): Promise<Group[]> {
  const found: Group[] = [];
  for await (const page of scanPages(oneSnapshot(reader), groupsRange(1), { limit: pageSize })) {
    found.push(...page.map(({ value }) => decodeGroup(value)).filter(matches));
  }
  return found;
}
