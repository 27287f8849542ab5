// Stores the project names that an administrator has chosen. Such a project may hide a namespace of Docker
// Hub, and stand in for other hosts. Unlike an override, it takes no request that names a mirrored host.
// The record outlives its project. The API reports a project without one as `shared_name`.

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

/** Returns the first part of a name. */
export function namespaceOf(name: string): string {
  return name.split("/", 1)[0] ?? name;
}

/** Takes the name of a project, or of a repository in it. */
export function findLocalName(reader: Reader, name: string): Promise<LocalName | null> {
  return localNames.get(reader, namespaceOf(name));
}

/** If `kind` is null, the name no longer counts as an administrator's choice. */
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
