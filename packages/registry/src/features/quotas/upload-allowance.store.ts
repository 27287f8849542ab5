// The bytes that the unfinished uploads of a project with a limit may hold (see `decideGrant`).
//
//   quotas 4  project:text   the project's grants: upload id and bytes
//
// A grant is valid while its upload's record exists, so finishing, cancelling or expiring an upload
// writes nothing here. The next grant in the project drops it from the list.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Key, Store } from "@sampan/kv/txn";
import { decodeUpload, type Upload } from "../../content/uploads/uploads.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { blobBytesMax } from "../../distribution/uploads/upload.core.ts";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, uploadKey } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { quotaKey } from "./quota-keys.store.ts";
import { decodeQuota } from "./quota-records.store.ts";
import { decideGrant, type GrantRefusal, type GrantRequest } from "./upload-allowance.core.ts";

const grantsVersion = 1;

interface GrantsRecord {
  readonly grants: readonly { readonly id: string; readonly bytes: number }[];
}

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
  const { project, id } = request;
  const key = uploadGrantsKey(project);
  return runTransaction<number, GrantFailure>(store, async (transaction, attempt) => {
    if (attempt.isRetry) await transaction.lock([key], { hot: true });
    const [quota = null, value = null] = await transaction.getMany([quotaKey(project), key]);
    if (quota === null) return ok(blobBytesMax);
    const grants = value === null ? [] : decodeJson<GrantsRecord>(value, grantsVersion).grants;
    const grantedBytes = grants.find((grant) => grant.id === id)?.bytes ?? 0;
    if (grantedBytes >= request.neededBytes) return ok(grantedBytes);

    const listed = grants.filter((grant) => grant.id !== id);
    const records = await transaction.getMany(listed.map((grant) => uploadKey(grant.id)));
    const valid = listed.filter((_, index) => records[index] !== null);
    const otherBytes = valid.map((grant) => grant.bytes);
    const granted = decideGrant(decodeQuota(quota), otherBytes, request);
    if (!granted.ok) {
      const others = listed.flatMap((grant, index) => {
        const record = records[index] ?? null;
        return record === null ? [] : [decodeUpload(grant.id, record)];
      });
      return err({ ...granted.error, others });
    }
    const record: GrantsRecord = { grants: [...valid, { id, bytes: granted.value }] };
    transaction.put(key, encodeJson(grantsVersion, record));
    return granted;
  });
}
