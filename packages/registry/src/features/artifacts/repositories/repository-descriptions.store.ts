// Repository descriptions. Each has its own record, because it may be long and repository lists
// scan the main record. It is deleted in the transaction that deletes the repository.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { findRepository } from "../../../content/repositories/repositories.ts";
import { projectOf } from "../../../core/project-name.ts";
import { createOutbox } from "../../../events/outbox.ts";
import { repositoryDescriptionKey, repositoryKey } from "../../../meta/keys.ts";
import type { CommitFailure } from "../../../meta/outcome.ts";
import { runTransaction } from "../../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../../meta/record-bytes.ts";

const descriptionVersion = 1;

/** In the order of `repositories`; an empty string if there is no description. */
export async function readDescriptions(
  reader: Reader,
  repositories: readonly RepositoryName[],
): Promise<string[]> {
  const values = await reader.getMany(repositories.map(repositoryDescriptionKey));
  return values.map((value) =>
    value === null ? "" : decodeJson<{ readonly text: string }>(value, descriptionVersion).text,
  );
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
    await transaction.lock([repositoryKey(repository)]);
    putDescription(transaction, description);
    return ok(null);
  });
}

export function putDescription(
  transaction: Transaction,
  { repository, text, actor, nowMs }: Description,
): void {
  const key = repositoryDescriptionKey(repository);
  if (text === "") transaction.delete(key);
  else transaction.put(key, encodeJson(descriptionVersion, { text }));
  const what = { resource: "repository", operation: "update", name: repository } as const;
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", ...what, project: projectOf(repository) });
}
