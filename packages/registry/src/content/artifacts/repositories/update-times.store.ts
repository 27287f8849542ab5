// When each repository last changed. A consumer of the event log writes the time, so that concurrent
// pushes do not conflict on it.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type EventConsumer,
  type LogEvent,
  repository,
  table,
  varint,
} from "../../../base/index.ts";
import { findRepository } from "../../repositories/repositories.ts";

export const updateTimes = table({
  prefix: ["repositories", 1],
  key: repository,
  value: varint,
  name: "the update time of",
  ifDamaged: "absent",
  repair: ({ nowMs }) => Math.floor(nowMs),
});

/** In the order of `repositories`; 0 if no change is recorded. */
export async function readUpdateTimes(
  reader: Reader,
  repositories: readonly RepositoryName[],
): Promise<number[]> {
  return (await updateTimes.getMany(reader, repositories)).map((updatedMs) => updatedMs ?? 0);
}

export const updateTimesConsumer: EventConsumer = {
  name: "repository-update-times",
  wants: (event) => changedRepository(event) !== null,
  async handle(transaction, events) {
    const latest = new Map<RepositoryName, number>();
    for (const event of events) {
      const name = changedRepository(event);
      if (name !== null) latest.set(name, Math.max(latest.get(name) ?? 0, event.occurredMs));
    }
    await Promise.all([...latest].map(([name, atMs]) => recordChange(transaction, name, atMs)));
  },
};

function changedRepository(event: LogEvent): RepositoryName | null {
  switch (event.type) {
    case "artifact.pushed":
    case "artifact.deleted":
    case "tag.deleted":
    case "repository.deleted":
      return event.repository;
    case "managed":
      return event.resource === "repository" && event.operation === "update"
        ? (event.name as RepositoryName)
        : null;
    default:
      return null;
  }
}

/** It needs no lock: a concurrent deletion of the repository has its own event, which removes the time. */
async function recordChange(
  transaction: Transaction,
  name: RepositoryName,
  changedMs: number,
): Promise<void> {
  const [repository, [storedMs = 0]] = await Promise.all([
    findRepository(transaction, name),
    readUpdateTimes(transaction, [name]),
  ]);
  if (repository === null) {
    if (storedMs !== 0) updateTimes.delete(transaction, name);
    return;
  }
  // Clients poll the time for changes, so it also advances for a change that committed late.
  updateTimes.put(transaction, name, Math.max(storedMs + 1, Math.floor(changedMs)));
}
