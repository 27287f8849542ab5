// POST /v2/<name>/_sampan/estargz/<digest>: queues the conversion of an image that replication has copied
// here (@sampan/oci, remote/distribution/conversion.ts).

import { ok } from "@sampan/env";
import { copyOfHeader, parseDigest } from "@sampan/oci/model";
import { actorOf } from "../../../access/index.ts";
import { lineUpForJobNumbers, runTransaction } from "../../../base/index.ts";
import { requestConversion } from "../../lazy-pull/requests.ts";
import type { DistributionContext } from "../context.ts";
import { emptyReply, failureReply, type Reply, tryAgainReply } from "../reply.ts";
import type { Call } from "../request.ts";

export async function postConversion(
  { env, store }: DistributionContext,
  call: Call,
): Promise<Reply> {
  const digest = parseDigest(call.argument);
  if (!digest.ok) return failureReply(digest.error, { detail: { digest: call.argument } });
  const image = { repository: call.repository, digest: digest.value };
  const by = { actor: actorOf(call.identity), nowMs: env.clock.now() };
  const requested = await runTransaction<unknown, never>(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    return ok(await requestConversion(transaction, { ...image, ...by, trigger: "EVENT" }));
  });
  if (!requested.ok) return tryAgainReply("the job queue is busy; try again");
  return emptyReply(202, [copyOfHeader, digest.value]);
}
