// Turns a failed fetch into a /v2/ response. The upstream's own text is not passed on, because it may
// describe a network or an account that the client must not see.

import { distributionErrors } from "@sampan/oci/model";
import {
  failureReply,
  quotaExceededReply,
  type Reply,
  reasonOf,
  tooBusyReply,
  tryAgainReply,
} from "../../content/index.ts";
import { type FetchFailure, isBlockedUpstream } from "./upstream.ts";

const retryAfterMsDefault = 10_000;

const upstreamFailures: Partial<Record<FetchFailure["code"], Reply["upstreamFailure"]>> = {
  failed: "outage",
  "too-many-requests": "outage",
  unauthorized: "refusal",
  denied: "refusal",
  refused: "refusal",
};

export function fetchFailureReply(
  failure: FetchFailure,
  unknown: "manifest-unknown" | "blob-unknown",
): Reply {
  if (isBlockedUpstream(failure)) return blockedReply(failure);
  return { ...replyTo(failure, unknown), upstreamFailure: upstreamFailures[failure.code] };
}

/** The reason of a block is meant for clients. The response to a HEAD has none. */
function blockedReply(failure: FetchFailure): Reply {
  const errors = "errors" in failure ? failure.errors : undefined;
  const given = errors?.find(({ code }) => code === distributionErrors.blocked.code)?.message;
  const reason = `the upstream registry refuses it: ${reasonOf(given ?? distributionErrors.blocked.message)}`;
  return { ...failureReply("blocked", { message: reason }), reason };
}

function replyTo(failure: FetchFailure, unknown: "manifest-unknown" | "blob-unknown"): Reply {
  switch (failure.code) {
    case "not-found":
      return failureReply(unknown, { message: "not found in the upstream registry" });
    // Docker Hub and others answer 401 for an unknown repository. Passing that on would make the client
    // log in here again.
    case "unauthorized":
    case "denied":
    case "refused":
      return failureReply(unknown, {
        message:
          `the upstream registry refused the request (${failure.code}); ` +
          "check the name and the registry's credentials",
      });
    case "too-many-requests": {
      const seconds = Math.ceil((failure.retryAfterMs ?? retryAfterMsDefault) / 1_000);
      return failureReply("too-many-requests", {
        message: "not cached, and the rate limit of the upstream registry is exceeded",
        headers: ["Retry-After", String(seconds)],
      });
    }
    case "busy":
      return tooBusyReply(failure.message);
    case "quota-exceeded":
      return quotaExceededReply(failure);
    case "read-only":
      return tryAgainReply("cannot cache the image for the pull policy: the registry is read-only");
    case "unstored":
      return tryAgainReply(`cannot cache the image for the pull policy (${failure.cause})`);
    case "failed":
      return tryAgainReply(
        `not cached, and fetching it from the upstream registry failed (${failure.cause})`,
      );
  }
}
