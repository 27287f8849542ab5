// Stores the project names that an administrator has chosen. Under such a local name, a request that
// names no host is always for this registry. Any other project shares its name with Docker Hub. Unlike
// an override, a local name takes no request that names a mirrored host. It outlives its project.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { text } from "../../meta/key-formats.ts";
import { table, type ValueFormat } from "../../meta/table.ts";
import { scanRows } from "../../meta/table-scans.ts";
import { plainText } from "../../meta/value-formats.ts";

/** `routed` is the name of a deleted proxy cache or virtual project. */
type LocalName = "ordinary" | "routed";

/**
 * Both a new installation and Docker Hub have this project, so its name is never local, and as a member
 * of a virtual project it owns only its repositories. Any other member owns every name under it.
 */
export const sharedProject = "library";

export const localNames = table({
  prefix: ["routing", 7],
  key: text,
  value: plainText as ValueFormat<LocalName>,
  name: "the local name",
  repair: () => "routed" as const,
});

/** Takes the name of a project, or of a repository in it. */
export async function findLocalName(reader: Reader, name: string): Promise<LocalName | null> {
  const [project = name] = name.split("/", 1);
  return await localNames.get(reader, project);
}

/** If `kind` is null, the name becomes shared. */
export async function setLocalName(
  transaction: Transaction,
  project: string,
  kind: LocalName | null,
): Promise<void> {
  if (project === sharedProject) return;
  if (kind !== null) localNames.put(transaction, project, kind);
  else if (await findLocalName(transaction, project)) localNames.delete(transaction, project);
}

export async function* localNamesOf(reader: Reader, kind: LocalName): AsyncGenerator<string> {
  for await (const { id, value } of scanRows(reader, localNames, localNames.range())) {
    if (value === kind) yield id;
  }
}
