// The records of user groups. groups.store.ts writes them, and their roles are in access/members.

import type { Reader } from "@sampan/kv/txn";
import { computeDigest, type Digest } from "@sampan/oci/model";
import {
  digest,
  findRow,
  isSequenceNumber,
  json,
  listIds,
  scanRows,
  setting,
  single,
  type Table,
  type TableReads,
  table,
  u32,
} from "../../base/index.ts";
import type { KnownDirectory } from "./directory-identity.core.ts";
import { type GroupFields, identityOf } from "./group.core.ts";

const pageSize = 5_000;

export interface Group extends GroupFields {
  readonly id: number;
  /** The only issuer or directory for whose users the group counts. If absent, it is the one in use. */
  readonly issuer?: string | undefined;
  /** A repaired group keeps the digest of its lost name or DN, until it is renamed. */
  readonly lostIdentity?: Digest | undefined;
}

export const groupRecords: Table<number, Group> = table({
  prefix: ["groups", 1],
  key: u32,
  value: json<Group>(),
  name: "the group",
  // The group may have been tied to an earlier issuer, so it counts for no login until it is moved.
  async repair({ transaction }, id): Promise<Group> {
    const row = await findRow(transaction, groupIdentities, ({ value }) => value.id === id);
    return {
      id,
      type: "oidc",
      name: `damaged-${id}`,
      dn: "",
      issuer: "damaged-record",
      lostIdentity: row?.id,
    };
  },
});

export const groupIdentities = table({
  prefix: ["groups", 2],
  key: digest,
  value: json<{ readonly id: number }>(),
  name: "the group with the identity",
  async repair({ transaction }, identity) {
    const row = await findRow(
      transaction,
      groupRecords,
      ({ value }) => identityDigestOf(value) === identity,
    );
    return row && { id: row.id };
  },
});

/** The digest bounds the length of the key. */
export function identityDigestOf(group: Omit<Group, "id">): Digest {
  return group.lostIdentity ?? computeDigest(Buffer.from(identityOf(group)));
}

export const groupCount = table({
  prefix: ["groups", 3],
  key: single,
  value: json<{ readonly count: number }>(),
  name: "the number of groups",
  repair: async ({ transaction }) => ({ count: (await listIds(transaction, groupRecords)).length }),
});

export const knownDirectory = setting<KnownDirectory>("ldap-directory", {
  name: "the identity of the LDAP directory",
  // No server or account proves this directory, so the next login ties the groups to it.
  repair: ({ nowMs }) => ({ entries: [], servers: [], sinceMs: nowMs }),
});

export async function findGroupById(reader: Reader, id: number): Promise<Group | null> {
  return isSequenceNumber(id) ? groupRecords.get(reader, id) : null;
}

/** Omits deleted groups. At most `readKeysMax` ids. */
export async function findGroupsById(
  reader: Reader,
  ids: readonly number[],
  groups: TableReads<number, Group> = groupRecords,
): Promise<Group[]> {
  return (await groups.getMany(reader, ids)).filter((group) => group !== null);
}

/** Finds an LDAP group by its DN, or an OIDC group by its name. */
export async function findGroup(reader: Reader, group: GroupFields): Promise<Group | null> {
  const row = await groupIdentities.get(reader, identityDigestOf(group));
  return row && findGroupById(reader, row.id);
}

/** Returns the matching groups, ordered by id. It reads all groups, at most `groupsMax`. */
export async function listGroups(
  reader: Reader,
  matches: (group: Group) => boolean,
  groups = groupRecords.readable,
): Promise<Group[]> {
  const found: Group[] = [];
  for await (const { value } of scanRows(reader, groups, groupRecords.range(), pageSize)) {
    if (matches(value)) found.push(value);
  }
  return found;
}
