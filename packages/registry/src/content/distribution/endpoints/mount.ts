// Cross-repository blob mounts (OCI distribution-spec, end-11). A mount that is not possible is not
// an error: the client gets an upload session instead.

import { err, ok, type Result } from "@sampan/env";
import {
  type Digest,
  parseDigest,
  parseRepositoryName,
  type RepositoryName,
} from "@sampan/oci/model";
import type { Identity } from "../../../access/index.ts";
import { withSnapshot } from "../../../base/index.ts";
import { listBlobRepositories, mountBlob } from "../../blobs/blob-links.ts";
import type { QuotaExcess } from "../../quotas/quota.core.ts";
import { withReleasedQuota } from "../../repositories/repository-removal.ts";
import type { DistributionContext } from "../context.ts";
import type { Call } from "../request.ts";
import { isBlobWhole } from "./whole.ts";

/** The repositories tried for a mount without `from`. Each costs an authorization check. */
const candidatesMax = 16;

/**
 * Returns the digest that the repository now has, null if the client must upload the blob, or the
 * excess if the blob does not fit into the project's quota.
 */
export async function mount(
  context: DistributionContext,
  call: Call,
  query: URLSearchParams,
): Promise<Result<Digest, QuotaExcess> | null> {
  const digest = parseDigest(query.get("mount") ?? "");
  if (!digest.ok) return null;
  const from = await findSource(context, call, { digest: digest.value, from: query.get("from") });
  if (from === null) return null;
  const what = {
    from,
    repository: call.repository,
    digest: digest.value,
    nowMs: context.env.clock.now(),
  };
  // A missing or damaged blob is not mounted: the upload that follows repairs it.
  if (!(await isBlobWhole(context, { repository: from, digest: digest.value }))) return null;
  const mounted = await withReleasedQuota(context.store, call.repository, () =>
    mountBlob(context.store, what),
  );
  if (mounted.ok) return ok(digest.value);
  return mounted.error.code === "quota-exceeded" ? err(mounted.error) : null;
}

/**
 * The source must be a repository that the caller may pull, or a mount would expose other projects'
 * blobs. A token counts with all of its user's permissions, because a client requests its scope
 * before it knows the source.
 */
async function findSource(
  context: DistributionContext,
  call: Call,
  wanted: { readonly digest: Digest; readonly from: string | null },
): Promise<RepositoryName | null> {
  let person: Identity | null = null;
  for (const candidate of await candidatesOf(context, wanted)) {
    if (await context.deletions.isBeingDeleted(candidate)) continue;
    if (context.auth === null) return candidate;
    if (await context.auth.may(call.identity, candidate, "pull")) return candidate;
    person ??= await context.auth.personOf(call.identity);
    if (await context.auth.may(person, candidate, "pull")) return candidate;
  }
  return null;
}

async function candidatesOf(
  context: DistributionContext,
  { digest, from }: { readonly digest: Digest; readonly from: string | null },
): Promise<readonly RepositoryName[]> {
  if (from !== null) {
    const name = parseRepositoryName(from);
    return name.ok ? [name.value] : [];
  }
  return await withSnapshot(context.store, (reader) =>
    listBlobRepositories(reader, digest, candidatesMax),
  );
}
