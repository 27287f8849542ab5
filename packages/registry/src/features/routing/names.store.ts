// Stores the mirror of each host, and the names of deleted projects and repositories. A repository's name
// stays reserved, so that a deletion does not hand an internal name to an upstream. A project's name
// counts only for 0.3.0, which may share the store.
//
//   routing 1  host:text   the project's name
//   routing 2  name:text   (empty)

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../core/project-name.ts";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, readFeatureKey, under } from "../../meta/keys.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";

const mirrorsMax = 10_000;
const reservedPageMax = 1_000;
const reservedPrefix = featurePrefix("routing", 2);
const mirrorsPrefix = featurePrefix("routing", 1);

export const mirrorKey = (host: string): Key => bytes(mirrorsPrefix + textSegment(host));

export const reservedNameKey = (name: string): Key => bytes(reservedPrefix + textSegment(name));

export async function findMirror(reader: Reader, host: string): Promise<ProjectName | null> {
  const value = await reader.get(mirrorKey(host));
  return value === null ? null : (Buffer.from(value).toString() as ProjectName);
}

/** Returns the projects by host. */
export async function listMirrors(reader: Reader): Promise<Map<string, string>> {
  const entries = await reader.scan(under(mirrorsPrefix), { limit: mirrorsMax });
  return new Map(
    entries.map(({ key, value }) => [readFeatureKey(key).text(), Buffer.from(value).toString()]),
  );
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
  return null;
}

export function reserveName(transaction: Transaction, name: string): void {
  transaction.put(reservedNameKey(name), Buffer.alloc(0));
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
