// Stores the project names that an administrator has chosen. Under such a local name, a request that
// names no host is always for this registry. Any other project shares its name with Docker Hub. Unlike
// an override, a local name takes no request that names a mirrored host. It outlives its project.
//
//   routing 7  project:text   the kind

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, readFeatureKey, under } from "../../meta/keys.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";

/** `routed` is the name of a deleted proxy cache or virtual project. */
type LocalName = "ordinary" | "routed";

/**
 * Both a new installation and Docker Hub have this project, so its name is never local, and as a member
 * of a virtual project it owns only its repositories. Any other member owns every name under it.
 */
export const sharedProject = "library";

const prefix = featurePrefix("routing", 7);
const pageNames = 1_000;

const keyOf = (project: string): Key => bytes(prefix + textSegment(project));

/** Takes the name of a project, or of a repository in it. */
export async function findLocalName(reader: Reader, name: string): Promise<LocalName | null> {
  const [project = name] = name.split("/", 1);
  const value = await reader.get(keyOf(project));
  return value === null ? null : (Buffer.from(value).toString() as LocalName);
}

/** If `kind` is null, the name becomes shared. */
export async function setLocalName(
  transaction: Transaction,
  project: string,
  kind: LocalName | null,
): Promise<void> {
  if (project === sharedProject) return;
  if (kind !== null) transaction.put(keyOf(project), Buffer.from(kind));
  else if (await findLocalName(transaction, project)) transaction.delete(keyOf(project));
}

export async function* localNamesOf(reader: Reader, kind: LocalName): AsyncGenerator<string> {
  for await (const page of scanPages(oneSnapshot(reader), under(prefix), { limit: pageNames })) {
    const found = page.filter(({ value }) => Buffer.from(value).toString() === kind);
    yield* found.map(({ key }) => readFeatureKey(key).text());
  }
}
