// The response to a manifest request that a pull policy or a block denies.

import { manifestMediaTypes } from "@sampan/oci/model";
import { grants } from "../../../access/index.ts";
import type { DistributionContext } from "../context.ts";
import type { PullDenial } from "../pull-policy.ts";
import { failureReply, type Reply } from "../reply.ts";
import { type Call, headerOf } from "../request.ts";

/**
 * Returns 412 with the reason, as Harbor does, or 451 for a block. Before a push, containerd and crane
 * send HEAD for the tag and give up on either, so they get 404 and upload their manifest. A 200 would let
 * a runtime with the same token start the image from its cache.
 */
export function pullDeniedReply(
  context: DistributionContext,
  call: Call,
  { policy, reason }: PullDenial,
): Reply {
  const isBeforePush = call.request.method === "HEAD" && isPushing(context, call);
  const refusal = policy === "block" ? "blocked" : "policy-violation";
  const error = isBeforePush ? "manifest-unknown" : refusal;
  return { ...failureReply(error, { message: reason, detail: { policy } }), reason };
}

function isPushing({ auth }: DistributionContext, call: Call): boolean {
  const { identity, repository, request } = call;
  if (auth === null) {
    // There is no token scope here. A pull accepts every manifest type, and a push only its own.
    const accept = headerOf(request, "accept") ?? "";
    return manifestMediaTypes.filter((type) => accept.includes(type)).length === 1;
  }
  if (identity.type !== "token") return false;
  return grants(identity.access, "repository", { name: repository, actions: ["push"] });
}
