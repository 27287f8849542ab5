// Creates a tag for an existing manifest. Unlike a push, it never moves an existing tag.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  byUser,
  type CommitFailure,
  createOutbox,
  projectOf,
  projectRecords,
  readable,
  runTransaction,
} from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { copyOrigins, originIn, putOrigin } from "../manifests/lazy-copies.ts";
import { manifestLinks, tagRecords } from "../manifests/manifest-records.ts";
import { putPushTime } from "../manifests/push-times.ts";
import { admissionKeys, refusalIn } from "../project-admission.ts";
import { pullTimes } from "../pulls/tables.store.ts";
import { recordTagChange } from "../tag-history/changes.store.ts";
import { isImmutableLazyTag } from "./push-tags.ts";
import { nextTagVersion, tagStateOf, tombstoneKey } from "./tag-versions.ts";
import { putTag } from "./tags.ts";

export interface TagCreation {
  readonly repository: RepositoryName;
  readonly digest: Digest;
  readonly tag: Tag;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type TagCreationFailure =
  | { readonly code: "manifest-unknown" }
  /** The tag already points at this or another manifest, or names the copy of an immutable tag. */
  | { readonly code: "tag-exists" };

export async function createTag(
  store: Store,
  what: TagCreation,
): Promise<Result<null, TagCreationFailure | CommitFailure>> {
  const { repository, digest, tag, actor, nowMs } = what;
  const projectName = projectOf(repository);
  if (projectName === null) return err({ code: "manifest-unknown" });
  const keys = [
    manifestLinks.key({ repository, digest }),
    tagRecords.key({ repository, tag }),
    manifestOutlines.key(digest),
    tombstoneKey(what),
    pullTimes.key({ repository, digest }),
    copyOrigins.key(what),
    ...admissionKeys(projectName),
  ];
  return runTransaction<null, TagCreationFailure>(store, async (transaction, attempt) => {
    if (attempt.isRetry)
      await transaction.lock([manifestLinks.key({ repository, digest })], { hot: true });
    const [
      link = null,
      value = null,
      outline = null,
      tombstone = null,
      pull = null,
      tie = null,
      ...admission
    ] = await transaction.getMany(keys);
    const isOurs =
      value !== null && attempt.mayBeDone && tagRecords.decode(value).digest === digest;
    if (isOurs) return ok(null);
    if (value !== null || (await isImmutableLazyTag(transaction, repository, tag))) {
      return err({ code: "tag-exists" });
    }
    if (link === null || refusalIn(admission) !== null) return err({ code: "manifest-unknown" });
    // Conflicts with a concurrent deletion of the manifest.
    await transaction.lock([manifestLinks.key({ repository, digest })]);
    const record = manifestLinks.decode(link);
    const { mediaType, bytes } = record;
    const tagVersion = nextTagVersion(tagStateOf(null, tombstone), nowMs);
    const isAccessory = readable(outline, manifestOutlines.decode)?.isAccessory === true;
    putTag(
      transaction,
      what,
      { digest, mediaType, bytes, pushedMs: nowMs, tagVersion },
      isAccessory,
    );
    const projectId = projectRecords.decode(admission[0] as Uint8Array).id;
    recordTagChange(transaction, {
      ...what,
      projectId,
      previous: null,
      cause: byUser,
      atMs: nowMs,
    });
    if (tombstone !== null) transaction.delete(tombstoneKey(what));
    const origin = originIn(tie);
    if (origin?.isPushed === false) putOrigin(transaction, what, { ...origin, isPushed: true });
    // A child of an index, or an eStargz copy, is listed from now on.
    if (!isAccessory)
      await putPushTime(
        transaction,
        { repository, digest, link: record, pull },
        { isTagged: true },
      );
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    outbox.add({ type: "artifact.pushed", repository, digest, mediaType, tags: [tag] });
    return ok(null);
  });
}
