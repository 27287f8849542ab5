// Reads and changes the descriptions of repositories.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type CommitFailure,
  createOutbox,
  projectOf,
  runTransaction,
} from "../../../base/index.ts";
import {
  findRepository,
  repositoryDescriptions,
  repositoryRecords,
} from "../../repositories/repositories.ts";

/** In the order of `repositories`; an empty string if there is no description. */
export async function readDescriptions(
  reader: Reader,
  repositories: readonly RepositoryName[],
): Promise<string[]> {
  const records = await repositoryDescriptions.readable.getMany(reader, repositories);
  return records.map((record) => record?.text ?? "");
}

export interface Description {
  readonly repository: RepositoryName;
  readonly text: string;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export function setDescription(
  store: Store,
  description: Description,
): Promise<Result<null, { readonly code: "repository-unknown" } | CommitFailure>> {
  const { repository } = description;
  return runTransaction(store, async (transaction) => {
    if ((await findRepository(transaction, repository)) === null) {
      return err({ code: "repository-unknown" as const });
    }
    // Conflicts with a concurrent deletion of the repository.
    await transaction.lock([repositoryRecords.key(repository)]);
    putDescription(transaction, description);
    return ok(null);
  });
}

export function putDescription(
  transaction: Transaction,
  { repository, text, actor, nowMs }: Description,
): void {
  if (text === "") repositoryDescriptions.delete(transaction, repository);
  else repositoryDescriptions.put(transaction, repository, { text });
  const what = { resource: "repository", operation: "update", name: repository } as const;
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", ...what, project: projectOf(repository) });
}
