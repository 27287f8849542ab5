// Forgets the names of long-deleted projects and repositories, but only in a registry where no upstream
// could answer for them. With a mirror or a virtual project, even a former one, every name stays.

import { type Env, ok, trustedTime } from "@sampan/env";
import type { Snapshot, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  allProjects,
  findLocalName,
  hasMirrorHosts,
  isReadOnly,
  localNamesOf,
  nameReservations,
  parseProjectName,
  projectRecords,
  readable,
  runTransaction,
  setLocalName,
  snapshotPerRead,
  unreserveName,
  unusedSince,
  withSnapshot,
} from "../../base/index.ts";
import { repositoryRecords } from "../../content/index.ts";
import { isOverridden, overrides } from "./overrides.store.ts";

/** Longer than a recycle bin can keep a deletion. */
const keptMs = 400 * 24 * 3_600_000;
const pageNames = 100;

export async function sweepUnusedNames(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const options = { limit: pageNames, keysOnly: true };
  if (await withSnapshot(store, hasUpstreams)) return;
  const range = nameReservations.range();
  for await (const rows of nameReservations.pages(snapshotPerRead(store), range, options)) {
    if (signal.aborted || (await isReadOnly(store))) return;
    const names = rows.map(({ id }) => id as RepositoryName);
    const swept = await runTransaction<boolean, never>(store, async (transaction) => {
      const verdicts = await Promise.all(names.map((name) => isExpired(env, transaction, name)));
      const expired = names.filter((_, at) => verdicts[at]);
      if (expired.length > 0 && (await withSnapshot(store, hasUpstreams))) return ok(false);
      for (const name of expired) await forget(transaction, name);
      return ok(true);
    });
    if (swept.ok && !swept.value) return;
  }
}

async function hasUpstreams(reader: Snapshot): Promise<boolean> {
  if (await hasMirrorHosts(reader)) return true;
  // A project with an unreadable record is not listed, and may be virtual too.
  let { total: maybeVirtual } = await reader.count(projectRecords.range(), { skip: 0, limit: 0 });
  for await (const { virtualOf } of allProjects(reader)) if (!virtualOf) maybeVirtual -= 1;
  if (maybeVirtual > 0) return true;
  // A deleted virtual project, which leaves an override, may be restored or created again.
  for await (const name of localNamesOf(reader, "routed"))
    if (await isOverridden(reader, name)) return true;
  return false;
}

/** Also starts the period of a name that has no believable time yet. */
async function isExpired(
  { clock }: Env,
  transaction: Transaction,
  name: RepositoryName,
): Promise<boolean> {
  const project = parseProjectName(name);
  const [reserved, since = null, owner, override] = await transaction.getMany([
    nameReservations.key(name),
    unusedSince.key(name),
    project === null ? repositoryRecords.key(name) : projectRecords.key(project),
    overrides.key(name),
  ]);
  if (reserved?.length !== 0 || owner || override) {
    if (since !== null) unusedSince.delete(transaction, name);
    return false;
  }
  const time = trustedTime(clock);
  const stored = readable(since, unusedSince.decode);
  if (stored && time.believe(stored.ms) !== null) return time.ageOf(stored.ms) > keptMs;
  unusedSince.put(transaction, name, { ms: clock.now() });
  return false;
}

async function forget(transaction: Transaction, name: RepositoryName): Promise<void> {
  unreserveName(transaction, name);
  const project = parseProjectName(name);
  if (project === null || (await findLocalName(transaction, project)) !== "ordinary") return;
  await transaction.lock([projectRecords.key(project)]);
  await setLocalName(transaction, project, null);
}
