// Stores the mirror of each host, and the names of deleted projects and repositories. A repository's name
// stays reserved, so that a deletion does not hand an internal name to an upstream. A project's name
// counts only for 0.3.0, which may share the store.
//
//   routing 1  host:text   the project's name
//   routing 2  name:text   (empty), or 1 if the name is VIRTUAL/PROJECT and stands for a former member
//   routing 5  host:text   (empty) the host is held
//   routing 6              hosts must be declared: 1 for all projects, (empty) for those of users
//   routing 8  name:text   since when a reserved name is known to be unused (unused-names.store.ts)
//   routing 9              (empty) in a virtual project, the refusal of an endpoint's login is no miss
//
// A host is held from when its mirror is turned on or off until it is released, because its clients may
// still send their pulls here. The host of a mirror that 0.4.0 or earlier turned on is not held.

import type { Key, Range, Reader, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../core/project-name.ts";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, readFeatureKey, under } from "../../meta/keys.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";

const reservedPageMax = 1_000;
const reservedPrefix = featurePrefix("routing", 2);
const mirrorsPrefix = featurePrefix("routing", 1);
const heldPrefix = featurePrefix("routing", 5);

const mirrorKey = (host: string): Key => bytes(mirrorsPrefix + textSegment(host));

export const reservedNameKey = (name: string): Key => bytes(reservedPrefix + textSegment(name));

export const reservedNamesRange = (): Range => under(reservedPrefix);

export const unusedSinceKey = (name: string): Key =>
  bytes(featurePrefix("routing", 8) + textSegment(name));

export const heldHostKey = (host: string): Key => bytes(heldPrefix + textSegment(host));

export const declaredHostsKey = (): Key => bytes(featurePrefix("routing", 6));

export const finalRefusalsKey = (): Key => bytes(featurePrefix("routing", 9));

export async function isHeldHost(reader: Reader, host: string): Promise<boolean> {
  return (await reader.get(heldHostKey(host))) !== null;
}

export function holdHost(transaction: Transaction, host: string): void {
  transaction.put(heldHostKey(host), Buffer.alloc(0));
}

/** Returns the held hosts that have no mirror, in lexical order. */
export async function listReservedHosts(reader: Reader): Promise<string[]> {
  const hosts: string[] = [];
  const options = { limit: reservedPageMax, keysOnly: true };
  for await (const page of scanPages(oneSnapshot(reader), under(heldPrefix), options)) {
    const held = page.map(({ key }) => readFeatureKey(key).text());
    const mirrors = await reader.getMany(held.map(mirrorKey));
    hosts.push(...held.filter((_, at) => mirrors[at] === null));
  }
  return hosts;
}

/** Returns true if clients may use this registry as the host's mirror, even if that is now off. */
export async function hasMirrorClients(reader: Reader, host: string): Promise<boolean> {
  const values = await reader.getMany([mirrorKey(host), heldHostKey(host)]);
  return values.some((value) => value !== null);
}

/** Like `hasMirrorClients`, for any host. */
export async function hasMirrorHosts(reader: Reader): Promise<boolean> {
  const scans = [mirrorsPrefix, heldPrefix].map((each) => reader.scan(under(each), { limit: 1 }));
  return (await Promise.all(scans)).flat().length > 0;
}

/**
 * Returns whose projects answer for a host that was not declared, in a registry with a mirror. Until it
 * changes `host_aliases`, an installation keeps the rule of its first release: `everyone` up to 0.4.0,
 * and `administrators` in 0.5.0.
 */
export async function whoAnswersAnyHost(
  reader: Reader,
): Promise<"everyone" | "administrators" | "nobody"> {
  const value = await reader.get(declaredHostsKey());
  if (value === null) return "everyone";
  return value.length === 0 ? "administrators" : "nobody";
}

export function requireDeclaredHosts(transaction: Transaction): void {
  transaction.put(declaredHostsKey(), Uint8Array.of(1));
}

/** Turns on the rules that could stop working pulls in an upgraded installation. */
export function installRouting(transaction: Transaction): void {
  requireDeclaredHosts(transaction);
  transaction.put(finalRefusalsKey(), Buffer.alloc(0));
}

export async function findMirror(reader: Reader, host: string): Promise<ProjectName | null> {
  const value = await reader.get(mirrorKey(host));
  return value === null ? null : (Buffer.from(value).toString() as ProjectName);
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
    const project = await findMirror(transaction, host);
    if (project !== null) return { code: "mirror-exists", host, project };
    transaction.put(mirrorKey(host), Buffer.from(name));
  }
  if (formerHost !== undefined) transaction.delete(mirrorKey(formerHost));
  for (const each of [host, formerHost]) {
    if (each !== undefined) holdHost(transaction, each);
  }
  return null;
}

export function reserveName(transaction: Transaction, name: string): void {
  transaction.put(reservedNameKey(name), Buffer.alloc(0));
  transaction.delete(unusedSinceKey(name));
}

export function unreserveName(transaction: Transaction, name: string): void {
  transaction.delete(reservedNameKey(name));
  transaction.delete(unusedSinceKey(name));
}

/** The value tells the member from a deleted repository of an earlier project named like `virtual`. */
export function reserveMember(
  transaction: Transaction,
  virtual: ProjectName,
  member: ProjectName,
): void {
  transaction.put(reservedNameKey(`${virtual}/${member}`), Uint8Array.of(1));
}

export async function* formerMembers(
  reader: Reader,
  virtual: ProjectName,
): AsyncGenerator<ProjectName> {
  const range = under(`${reservedPrefix}${virtual}/`);
  for await (const page of scanPages(oneSnapshot(reader), range, { limit: reservedPageMax })) {
    for (const { key, value } of page) {
      const name = readFeatureKey(key).text();
      if (value.length > 0) yield name.slice(virtual.length + 1) as ProjectName;
    }
  }
}

export async function isReserved(reader: Reader, name: string): Promise<boolean> {
  return (await reader.get(reservedNameKey(name))) !== null;
}

/** Yields the reserved names that start with `prefix`, in lexical order. */
export async function* reservedNames(
  reader: Reader,
  prefix: string,
): AsyncGenerator<RepositoryName> {
  const options = { limit: reservedPageMax, keysOnly: true };
  for await (const page of scanPages(
    oneSnapshot(reader),
    under(reservedPrefix + prefix),
    options,
  )) {
    yield* page.map(({ key }) => readFeatureKey(key).text() as RepositoryName);
  }
}
