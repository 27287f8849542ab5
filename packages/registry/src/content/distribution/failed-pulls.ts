// Records where a pull has run into damage.

import { errorCode } from "@sampan/env";
import { parseDigest, parseRepositoryName, parseTag } from "@sampan/oci/model";
import { isAccessDenied } from "@sampan/oci/objects";
import { isUnreadable, readable, withSnapshot } from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { addSuspects, suspectAt } from "../damage/suspects.store.ts";
import { isBrokenFile } from "../damage/verification.ts";
import { manifestContents } from "../manifests/content-records.ts";
import { manifestLinks, tagRecords } from "../manifests/manifest-records.ts";
import { blobLinks } from "../references.ts";
import type { DistributionContext } from "./context.ts";
import type { Match } from "./matcher.ts";

/** Notes all records that the request may have read; the check finds the damaged one. Never rejects. */
export async function noteFailedPull(
  { env, store, damage }: DistributionContext,
  match: Match,
  error: unknown,
): Promise<void> {
  if (match.type !== "route" || match.route.needs !== "pull") return;
  const isBroken = isBrokenFile(error) || isAccessDenied(error);
  if (!isBroken && !isUnreadable(error) && errorCode(error) !== "not-found") return;
  const repository = parseRepositoryName(match.name);
  if (!repository.ok) return;
  const [named, tag] = [parseDigest(match.argument), parseTag(match.argument)];
  const keys = tag.ok ? [tagRecords.key({ repository: repository.value, tag: tag.value })] : [];
  const [tagged = null] = await withSnapshot(store, (reader) => reader.getMany(keys)).catch(
    () => [],
  );
  const digest = named.ok ? named.value : readable(tagged, tagRecords.decode)?.digest;
  if (digest !== undefined) {
    await damage.report(digest, isBroken ? "digest" : "size");
    if (isAccessDenied(error)) return;
    keys.push(blobRecords.key(digest), manifestContents.key(digest));
    keys.push(
      blobLinks.key({ repository: repository.value, digest }),
      manifestLinks.key({ repository: repository.value, digest }),
    );
  }
  await addSuspects(env, store, keys.map(suspectAt));
}
