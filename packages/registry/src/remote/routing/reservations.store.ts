// Lists and restores the names that deletions leave behind, so that an export can carry them.

import type { Snapshot, Transaction } from "@sampan/kv/txn";
import {
  allProjects,
  findLocalName,
  isReserved,
  localNamesOf,
  nameReservations,
  type ProjectName,
  projectIds,
  projectRecords,
  reserveMember,
  reserveName,
  scanRows,
  setLocalName,
} from "../../base/index.ts";

export const reservationKinds = ["deleted", "members", "local", "routed"] as const;
const localKinds = { local: "ordinary", routed: "routed" } as const;

export interface Reservation {
  readonly kind: (typeof reservationKinds)[number];
  readonly name: string;
}

export async function listReservations(reader: Snapshot): Promise<Reservation[]> {
  const kinds = new Map<string, Reservation["kind"]>();
  const range = nameReservations.range();
  for await (const { id, value: isMember } of scanRows(reader, nameReservations, range)) {
    kinds.set(id, isMember ? "members" : "deleted");
  }
  // A deleted member stays in its virtual project's record, but the API no longer lists it there.
  for await (const { name: virtual, virtualOf = [] } of allProjects(reader)) {
    for (const { id, name } of virtualOf) {
      if (kinds.has(name) && !(await projectIds.has(reader, id)))
        kinds.set(`${virtual}/${name}`, "members");
    }
  }
  const found = [...kinds].map(([name, kind]) => ({ kind, name }));
  for (const kind of ["local", "routed"] as const) {
    const names = (await Array.fromAsync(localNamesOf(reader, localKinds[kind]))) as ProjectName[];
    const exists = await projectRecords.hasMany(reader, names);
    for (const [at, name] of names.entries()) if (!exists[at]) found.push({ kind, name });
  }
  return found;
}

/** Returns false if nothing changed. Never weakens a reservation, or makes a project's shared name local. */
export async function addReservation(
  transaction: Transaction,
  { kind, name }: Reservation,
): Promise<boolean> {
  const [project, member] = name.split("/") as [ProjectName, ProjectName];
  if (kind === "deleted") {
    if (await isReserved(transaction, name)) return false;
    reserveName(transaction, name);
  } else if (kind === "members") {
    if (await nameReservations.get(transaction, name)) return false;
    reserveMember(transaction, project, member);
  } else {
    await transaction.lock([projectRecords.key(project)]);
    if (await projectRecords.has(transaction, project)) return false;
    const before = await findLocalName(transaction, project);
    if (before === "routed" || before === localKinds[kind]) return false;
    await setLocalName(transaction, project, localKinds[kind]);
  }
  return true;
}
