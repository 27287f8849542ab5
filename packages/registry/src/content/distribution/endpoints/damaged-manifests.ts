// How requests for a manifest treat damage: its own, and that of the content that it references.

import { IoError } from "@sampan/env";
import { type Digest, damagedHeader } from "@sampan/oci/model";
import { projectOf, withSnapshot } from "../../../base/index.ts";
import { hasDamagedPart } from "../../damage/affected-images.store.ts";
import { listDamagedManifests } from "../../damage/damage.store.ts";
import type { FoundManifest } from "../../manifests/manifests.ts";
import { mayPush } from "../authorization.ts";
import type { DistributionContext } from "../context.ts";
import type { Reply } from "../reply.ts";
import { type Call, headerOf } from "../request.ts";

/** For a manifest that fails `isVerified`. It throws, because a 404 would tell a mirror to drop its copy. */
export async function refuseDamaged(
  context: DistributionContext,
  { content, digest }: FoundManifest,
): Promise<void> {
  if (content.type === "location") {
    const isMarked = async () =>
      (await withSnapshot(context.store, listDamagedManifests)).includes(digest);
    if (!(await isMarked())) return;
    await context.damage.recheck(digest);
    if (!(await isMarked())) return;
  }
  throw new IoError("corrupt", `the manifest ${digest} is damaged; push it again`);
}

/**
 * Clients such as crane skip a whole image if HEAD finds its manifest. If a part of it is damaged, this
 * returns null for them. Sampan's client gets a header instead, so that it still knows the tag's state.
 */
export async function headForPush(
  context: DistributionContext,
  call: Call,
  digest: Digest,
  reply: Reply,
): Promise<Reply | null> {
  const isOwnClient = headerOf(call.request, "user-agent")?.startsWith("sampan/") === true;
  if (!isOwnClient) {
    const project = projectOf(call.repository);
    if (project !== null && (await context.findMissHandler?.(project))) return reply;
    if (!(await mayPush(context, call))) return reply;
  }
  if (!(await withSnapshot(context.store, (reader) => hasDamagedPart(reader, digest))))
    return reply;
  return isOwnClient ? { ...reply, headers: [...reply.headers, damagedHeader, "true"] } : null;
}
