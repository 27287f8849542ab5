// The bytes that the unfinished uploads of a project with a limit may hold (see `decideGrant`).
//
// A grant is valid while its upload's record exists, so finishing, cancelling or expiring an upload
// writes nothing here. A later grant in the project drops it from the list.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { type CommitFailure, type ProjectName, runGrouped } from "../../base/index.ts";
import { blobBytesMax } from "../distribution/uploads/upload.core.ts";
import { type Upload, uploadRecords } from "../uploads/uploads.ts";
import type { Usage } from "./quota.core.ts";
import { type Grant, quotaRecords, uploadGrants } from "./tables.store.ts";
import { decideGrant, type GrantRefusal, type GrantRequest } from "./upload-allowance.core.ts";

/** The grants of ended uploads are dropped at each multiple of this length, and before a refusal. */
const pruneStep = 32;
/** A grant rewrites the whole list, so it weighs more in a group than its one key. */
const grantWeight = 20;

export type GrantFailure = GrantRefusal & {
  /** The project's other unfinished uploads, in the order of their last grant. */
  readonly others: readonly Upload[];
};

/** Returns the size that the upload may grow to: at least `neededBytes`. */
export function grantUploadBytes(
  store: Store,
  request: GrantRequest & { readonly project: ProjectName; readonly id: string },
): Promise<Result<number, GrantFailure | CommitFailure>> {
  const { project } = request;
  const key = uploadGrants.key(project);
  return runGrouped<number, GrantFailure>(store, {
    key,
    needsKey: () => true,
    contested: () => [],
    weight: grantWeight,
    async body(transaction) {
      const [quota = null, value = null] = await transaction.getMany([
        quotaRecords.key(project),
        key,
      ]);
      if (quota === null) return ok(blobBytesMax);
      const grants = value === null ? [] : uploadGrants.decode(value).grants;
      const grantedBytes = grants.find((grant) => grant.id === request.id)?.bytes ?? 0;
      if (grantedBytes >= request.neededBytes) return ok(grantedBytes);
      const listed = grants.filter((grant) => grant.id !== request.id);
      const added = await decideBeside(transaction, quotaRecords.decode(quota), listed, request);
      if (!added.ok) return added;
      const { others, bytes } = added.value;
      uploadGrants.put(transaction, project, { grants: [...others, { id: request.id, bytes }] });
      return ok(bytes);
    },
  });
}

/** Returns the size of the new grant, and those of the listed grants that are to stay. */
async function decideBeside(
  reader: Reader,
  usage: Usage,
  listed: readonly Grant[],
  request: GrantRequest,
): Promise<Result<{ readonly bytes: number; readonly others: readonly Grant[] }, GrantFailure>> {
  const decide = (others: readonly Grant[]) =>
    decideGrant(
      usage,
      others.map(({ bytes }) => bytes),
      request,
    );
  // What fits beside all listed grants also fits beside the valid ones.
  const unpruned = decide(listed);
  if (unpruned.ok && listed.length % pruneStep !== 0)
    return ok({ bytes: unpruned.value, others: listed });
  const records = await reader.getMany(listed.map((grant) => uploadRecords.key(grant.id)));
  const valid = listed.filter((_, index) => records[index] !== null);
  const granted = decide(valid);
  if (granted.ok) return ok({ bytes: granted.value, others: valid });
  const others = listed.flatMap((grant, index) => {
    const record = records[index] ?? null;
    return record === null ? [] : [{ id: grant.id, ...uploadRecords.decode(record) }];
  });
  return err({ ...granted.error, others });
}
