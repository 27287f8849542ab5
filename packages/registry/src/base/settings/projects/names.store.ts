// Stores the mirror of each host, and the names of deleted projects and repositories. These names stay
// reserved, so that a deletion does not hand an internal name to an upstream.
//
// A host is held from when its mirror is turned on or off until it is released, because its clients may
// still send their pulls here.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../core/project-name.ts";
import { readBatch } from "../../meta/batch.ts";
import { text } from "../../meta/key-formats.ts";
import { under } from "../../meta/keys.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import { empty, json, table, type ValueFormat } from "../../meta/table.ts";
import { scanRows } from "../../meta/table-scans.ts";
import { plainText } from "../../meta/value-formats.ts";

const reservedPageMax = 1_000;

/** The project that mirrors each host. */
export const mirrors = table({
  prefix: ["routing", 1],
  key: text,
  value: plainText as ValueFormat<ProjectName>,
  name: "the mirror of",
  // The host's clients must not be answered by any other project.
  repair({ transaction }, host) {
    heldHosts.put(transaction, host, true);
    return null;
  },
});

/** One byte for true, and none for false. */
const isSet: ValueFormat<boolean> = {
  encode: (value) => (value ? Uint8Array.of(1) : new Uint8Array()),
  decode: (value) => value.length > 0,
};

/** The value is true if the name is VIRTUAL/PROJECT and stands for a former member. */
export const nameReservations = table({
  prefix: ["routing", 2],
  key: text,
  value: isSet,
  name: "the reserved name",
  repair: () => false,
});

export const heldHosts = table({
  prefix: ["routing", 5],
  key: text,
  value: empty,
  name: "the held host",
  repair: "delete",
});

/** Since when a reserved name is known to be unused (unused-names.store.ts). */
export const unusedSince = table({
  prefix: ["routing", 8],
  key: text,
  value: json<{ readonly ms: number }>(),
  name: "the age of the reserved name",
  // The period then starts again.
  repair: "delete",
});

/**
 * The repositories that the mirror of Docker Hub has served. They outlive the cache's copies. The value is
 * true if 0.6.0 or earlier served the name beside a project, so that the mirror goes on answering for it.
 */
export const mirroredNames = table({
  prefix: ["routing", 10],
  key: text,
  value: isSet,
  name: "the mirrored name",
  repair: () => false,
});

/** Whether Docker Hub had the name of a repository when that became public (shared-names.ts). */
export const hubAnswers = table({
  prefix: ["routing", 12],
  key: text,
  value: isSet,
  name: "the answer of Docker Hub about",
  repair: "delete",
});

export async function isHeldHost(reader: Reader, host: string): Promise<boolean> {
  return (await heldHosts.get(reader, host)) !== null;
}

/** Returns the held hosts that have no mirror, in lexical order. */
export async function listReservedHosts(reader: Reader): Promise<string[]> {
  const hosts: string[] = [];
  const options = { limit: reservedPageMax, keysOnly: true };
  for await (const rows of heldHosts.pages(oneSnapshot(reader), heldHosts.range(), options)) {
    const held = rows.map(({ id }) => id);
    const projects = await mirrors.getMany(reader, held);
    hosts.push(...held.filter((_, at) => projects[at] === null));
  }
  return hosts;
}

/** Returns true if clients may use this registry as the host's mirror, even if that is now off. */
export async function hasMirrorClients(reader: Reader, host: string): Promise<boolean> {
  return (await readBatch(reader, [mirrors.presence(host), heldHosts.presence(host)])).includes(
    true,
  );
}

/** Like `hasMirrorClients`, for any host. */
export async function hasMirrorHosts(reader: Reader): Promise<boolean> {
  const scans = [mirrors, heldHosts].map((each) => reader.scan(each.range(), { limit: 1 }));
  return (await Promise.all(scans)).flat().length > 0;
}

export interface MirrorExists {
  readonly code: "mirror-exists";
  readonly host: string;
  readonly project: ProjectName;
}

/** Makes the project the mirror of `mirrorHost`, if it has one, instead of `formerHost`. */
export async function moveMirror(
  transaction: Transaction,
  {
    name,
    mirrorHost: host,
  }: { readonly name: ProjectName; readonly mirrorHost?: string | undefined },
  formerHost?: string,
): Promise<MirrorExists | null> {
  if (host === formerHost) return null;
  if (host !== undefined) {
    const project = await mirrors.get(transaction, host);
    if (project !== null) return { code: "mirror-exists", host, project };
    mirrors.put(transaction, host, name);
  }
  if (formerHost !== undefined) mirrors.delete(transaction, formerHost);
  for (const each of [host, formerHost]) {
    if (each !== undefined) heldHosts.put(transaction, each, true);
  }
  return null;
}

export function reserveName(transaction: Transaction, name: string): void {
  nameReservations.put(transaction, name, false);
  unusedSince.delete(transaction, name);
}

export function unreserveName(transaction: Transaction, name: string): void {
  nameReservations.delete(transaction, name);
  hubAnswers.delete(transaction, name);
  unusedSince.delete(transaction, name);
}

/** The value tells the member from a deleted repository of an earlier project named like `virtual`. */
export function reserveMember(
  transaction: Transaction,
  virtual: ProjectName,
  member: ProjectName,
): void {
  nameReservations.put(transaction, `${virtual}/${member}`, true);
}

export async function* formerMembers(
  reader: Reader,
  virtual: ProjectName,
): AsyncGenerator<ProjectName> {
  const range = under(`${nameReservations.prefix}${virtual}/`);
  for await (const { id, value: isMember } of scanRows(reader, nameReservations, range)) {
    if (isMember) yield id.slice(virtual.length + 1) as ProjectName;
  }
}

export async function isReserved(reader: Reader, name: string): Promise<boolean> {
  return (await nameReservations.get(reader, name)) !== null;
}

/** Yields the reserved names that start with `prefix`, in lexical order. */
export async function* reservedNames(
  reader: Reader,
  prefix: string,
): AsyncGenerator<RepositoryName> {
  const options = { limit: reservedPageMax, keysOnly: true };
  const range = under(nameReservations.prefix + prefix);
  for await (const rows of nameReservations.pages(oneSnapshot(reader), range, options)) {
    yield* rows.map(({ id }) => id as RepositoryName);
  }
}
