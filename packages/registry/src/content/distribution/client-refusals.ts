// Adapts a 401 or 403 for two clients that cannot act on it. Only the response changes, never the
// decision. Other clients must keep their 401, because containerd requests no token after a 403.

import { isOllama, ollamaPullDenial } from "@sampan/oci/model";
import { bearerChallenge, parseAuthorization, peekToken } from "../../access/index.ts";
import type { Match } from "./matcher.ts";
import { failureReply, type Reply, replyHeader } from "./reply.ts";
import type { DistributionRequest } from "./request.ts";

type Matched = Match & { readonly type: "route" };

export function adaptRefusal(reply: Reply, match: Match, request: DistributionRequest): Reply {
  const { authorization = "", "user-agent": userAgent = "" } = request.headers;
  // An agent that forwards oras-py's token must not get its 403, which would mean a blocked image.
  const isPython = userAgent.startsWith("python-requests/");
  if (match.type !== "route" || !(isPython || isOllama(userAgent))) return reply;
  const credentials = parseAuthorization(authorization);
  const token = credentials?.type === "bearer" ? peekToken(credentials.token) : null;
  if (isPython) return token?.client === "oras-py" ? forOrasPy(reply, match, request) : reply;
  return token?.isAnonymous ? forOllama(reply, match, request) : reply;
}

/**
 * oras-py sends its one token with every request, and replaces it only after a 403 with a challenge. After
 * a 403 without one, as in read-only mode, it retries for two minutes and never shows the message.
 */
function forOrasPy(reply: Reply, { name, route }: Matched, { origin }: DistributionRequest): Reply {
  if (reply.status === 401) return { ...reply, status: 403 };
  if (name === "") return reply;
  const scope = `repository:${name}:${route.needs === "push" ? "pull,push" : route.needs}`;
  const challenge = bearerChallenge(origin, [scope], null);
  return { ...reply, headers: [...reply.headers, "WWW-Authenticate", challenge] };
}

/** Ollama shows the body of a 403, but not that of a 401. An expired token still needs its challenge. */
function forOllama(reply: Reply, { name, route }: Matched, { method }: DistributionRequest): Reply {
  const lacksScope = replyHeader(reply, "www-authenticate")?.endsWith('error="insufficient_scope"');
  if (!lacksScope || method === "HEAD") return reply;
  const message =
    route.needs === "pull"
      ? ollamaPullDenial(name)
      : `cannot push to ${name}: Ollama cannot log in; for other ways, run: sampan docs models`;
  return failureReply("denied", { message });
}
