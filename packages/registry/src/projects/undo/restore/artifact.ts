// Restores artifacts. An entry of ordinary size takes one transaction, which pushes all its manifests and
// unlists it. A larger one takes several and stays listed until the last, so repeating a restore finishes
// it. Every transaction locks the entry, and so conflicts with its purge or expiry.

import { err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  findProject,
  isUnreadable,
  readConfiguration,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import {
  finishDeletion,
  isBeingDeleted,
  listedEntries,
  noteRefusal,
  projectDeletions,
  quotaRecords,
  repositoryRecords,
  restoredArtifacts,
  withReleasedQuota,
} from "../../../content/index.ts";
import { compareRestoredNames } from "../../../remote/index.ts";
import { entryWrites, findSource } from "./entry-writes.store.ts";
import { sharedKeysMax, type Write } from "./member-writes.store.ts";
import {
  type Restoration,
  type Restored,
  RestoreError,
  type RestoreFailure,
  type Restorer,
  type Source,
} from "./restoration.store.ts";

export type RestoreOutcome = Result<Restored, RestoreFailure>;

/** Fewer than `sharedKeysMax`, so that the transactions of a job are short. */
const batchKeysMax = 1_000;
/** For the second try, because the first may have exceeded the age limit on a slow store. */
const retryKeysMax = 300;

/** An eStargz copy can be the only cause of these, and must not keep its original in the recycle bin. */
const contentFailures: readonly RestoreFailure["code"][] = [
  "quota-exceeded",
  "manifest-blob-unknown",
  "content-unknown",
];

export async function restoreArtifact(by: Restorer, what: Restoration): Promise<RestoreOutcome> {
  const { env, store, actor } = by;
  const { repository } = what;
  if (await withSnapshot(store, (reader) => isBeingDeleted(reader, repository))) {
    const emptied = await finishDeletion(store, repository);
    if (!emptied.ok) return emptied;
  }
  await compareRestoredNames(by, [repository]);
  let outcome = await withReleasedQuota(store, repository, () => restoreOne(by, what));
  if (!outcome.ok && contentFailures.includes(outcome.error.code) && !what.withoutCopies) {
    outcome = await restoreOne(by, { ...what, withoutCopies: true });
  }
  if (!outcome.ok && outcome.error.code === "quota-exceeded") {
    await noteRefusal(store, { repository, actor, nowMs: env.clock.now() });
  }
  return outcome;
}

async function restoreOne(by: Restorer, what: Restoration): Promise<RestoreOutcome> {
  const first = await restoreInOrder(by, [what]);
  const { done, failure } =
    first.failure?.code === "contended" ? await restoreInOrder(by, [what], retryKeysMax) : first;
  return failure === null ? ok(done[0] as Restored) : err(failure);
}

/** Restores artifacts of one project, several in each transaction. No two may have the same tag. */
export async function restoreArtifacts(
  by: Restorer,
  all: readonly Restoration[],
): Promise<RestoreOutcome[]> {
  const repositories = all.map(({ repository }) => repository);
  await compareRestoredNames(by, repositories);
  const outcomes: RestoreOutcome[] = (await restoreInOrder(by, all)).done.map(ok);
  for (const what of all.slice(outcomes.length)) outcomes.push(await restoreArtifact(by, what));
  return outcomes;
}

/** A restoration with the writes that it has in the next transaction. */
interface Part {
  readonly what: Restoration;
  readonly source: Source;
  writes: Write[];
  result: Restored;
}

/** Ends at the first transaction that fails. */
async function restoreInOrder(by: Restorer, all: readonly Restoration[], keysMax = sharedKeysMax) {
  const done: Restored[] = [];
  let waiting: Part[] = [];
  const flush = async () => {
    done.push(...(await commit(by.store, waiting)));
    waiting = [];
  };
  try {
    await withSnapshot(by.store, async (reader) => {
      for (const what of all) {
        const source = await findSource(reader, what);
        if (source === null)
          throw new RestoreError({ code: what.entryId ? "entry-gone" : "artifact-gone" });
        const result = { isRevived: false, tags: [], tagCount: 0, conflicts: [], conflictCount: 0 };
        const part: Part = { what, source, writes: [], result };
        for await (const write of entryWrites(reader, { ...by, ...what }, source)) {
          if (keysOf([...waiting, part]) + write.keys > batchKeysMax) await flush();
          if (part.writes.length > 0 && keysOf([part]) + write.keys > keysMax) {
            part.result = (await commit(by.store, [part]))[0] as Restored;
            part.writes = [];
          }
          part.writes.push(write);
        }
        waiting.push(part);
      }
      await flush();
    });
    return { done, failure: null };
  } catch (error) {
    if (isUnreadable(error)) return { done, failure: { code: "content-unknown" } as const };
    if (!(error instanceof RestoreError)) throw error;
    return { done, failure: error.failure };
  }
}

function keysOf(parts: readonly Part[]): number {
  let sum = 0;
  for (const { writes } of parts) for (const { keys } of writes) sum += keys;
  return sum;
}

async function commit(store: Store, parts: readonly Part[]): Promise<Restored[]> {
  const first = parts[0]?.what;
  if (first === undefined) return [];
  const attempts = new Map<string, Restored[]>();
  const committed = await runTransaction<Restored[], never>(store, async (transaction, attempt) => {
    if (attempt.isRetry)
      await transaction.lock([quotaRecords.key(first.project.name)], { hot: true });
    const last = attempt.mayBeDone ? await restoredArtifacts.get(transaction, first) : null;
    const earlier = attempts.get(last?.changeTs ?? "");
    if (earlier !== undefined) return ok(earlier);
    const results: Restored[] = [];
    try {
      await checkParts(transaction, first.project, parts);
      for (const { writes, result: before } of parts) {
        const result = { ...before, tags: [...before.tags], conflicts: [...before.conflicts] };
        for (const write of writes) await write.run(transaction, result);
        results.push(result);
      }
    } catch (error) {
      const isUnsure = attempt.mayBeDone && error instanceof RestoreError;
      throw isUnsure ? new RestoreError({ code: "undetermined" }) : error;
    }
    attempts.set(String(transaction.startTs), results);
    return ok(results);
  });
  if (!committed.ok) throw new RestoreError(committed.error);
  return committed.value;
}

async function checkParts(
  transaction: Transaction,
  { id, name }: Restoration["project"],
  parts: readonly Part[],
): Promise<void> {
  if ((await readConfiguration(transaction)).read_only)
    throw new RestoreError({ code: "read-only" });
  // A new project may have taken the name.
  if (
    (await findProject(transaction, name))?.id !== id ||
    (await projectDeletions.get(transaction, name))
  )
    throw new RestoreError({ code: "project-unknown" });
  const entries = parts
    .flatMap(({ source }) => [source.entry ?? [], source.from ?? []].flat())
    .map(listedEntries.key);
  if ((await transaction.getMany(entries)).includes(null))
    throw new RestoreError({ code: "entry-gone" });
  const repositories = [...new Set(parts.map(({ what }) => what.repository))];
  for (const repository of repositories) {
    if (await isBeingDeleted(transaction, repository))
      throw new RestoreError({ code: "being-deleted" });
  }
  await transaction.lock([...entries, ...repositories.map(repositoryRecords.key)]);
}
