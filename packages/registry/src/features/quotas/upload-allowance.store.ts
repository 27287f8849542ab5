// The bytes that the unfinished uploads of a project with a limit may hold (see `decideGrant`).
//
//   quotas 4  project:text   the project's grants: upload id and bytes
//
// A grant is valid while its upload's record exists, so finishing, cancelling or expiring an upload
// writes nothing here. A later grant in the project drops it from the list.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Key, Reader, Store } from "@sampan/kv/txn";
import { decodeUpload, type Upload } from "../../content/uploads/uploads.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { blobBytesMax } from "../../distribution/uploads/upload.core.ts";
import { runGrouped } from "../../meta/group-commit.ts";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, uploadKey } from "../../meta/keys.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import type { Usage } from "./quota.core.ts";
import { quotaKey } from "./quota-keys.store.ts";
import { decodeQuota } from "./quota-records.store.ts";
import { decideGrant, type GrantRefusal, type GrantRequest } from "./upload-allowance.core.ts";

const grantsVersion = 1;

interface Grant {
  readonly id: string;
  readonly bytes: number;
}

interface GrantsRecord {
  readonly grants: readonly Grant[];
}

/** The grants of ended uploads are dropped at each multiple of this length, and before a refusal. */
const pruneStep = 32;
/** A grant rewrites the whole list, so it weighs more in a group than its one key. */
const grantWeight = 20;

export function uploadGrantsKey(project: ProjectName): Key {
  return bytes(featurePrefix("quotas", 4) + textSegment(project));
}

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
  const key = uploadGrantsKey(project);
  return runGrouped<number, GrantFailure>(store, {
    key,
    needsKey: () => true,
    contested: () => [],
    weight: grantWeight,
    async body(transaction) {
      const [quota = null, value = null] = await transaction.getMany([quotaKey(project), key]);
      if (quota === null) return ok(blobBytesMax);
      const grants = value === null ? [] : decodeJson<GrantsRecord>(value, grantsVersion).grants;
      const grantedBytes = grants.find((grant) => grant.id === request.id)?.bytes ?? 0;
      if (grantedBytes >= request.neededBytes) return ok(grantedBytes);
      const listed = grants.filter((grant) => grant.id !== request.id);
      const added = await decideBeside(transaction, decodeQuota(quota), listed, request);
      if (!added.ok) return added;
      const { others, bytes } = added.value;
      const record: GrantsRecord = { grants: [...others, { id: request.id, bytes }] };
      transaction.put(key, encodeJson(grantsVersion, record));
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
  const records = await reader.getMany(listed.map((grant) => uploadKey(grant.id)));
  const valid = listed.filter((_, index) => records[index] !== null);
  const granted = decide(valid);
  if (granted.ok) return ok({ bytes: granted.value, others: valid });
  const others = listed.flatMap((grant, index) => {
    const record = records[index] ?? null;
    return record === null ? [] : [decodeUpload(grant.id, record)];
  });
  return err({ ...granted.error, others });
}
