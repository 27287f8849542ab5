// Describes a /v2/ request and its reply for base/http/outcomes.ts. Hot path.

import { messageIn, type Step } from "../../../base/index.ts";
import type { Match } from "../matcher.ts";
import type { Reply } from "../reply.ts";

/** Returns null for a request that is no part of a pull, a push or a login. */
export function stepOf(match: Match, method: string): Step | null {
  if (match.type !== "route") return null;
  const { needs, path } = match.route;
  if (needs === "version") return "client logins";
  const isManifest = path.includes("/manifests/");
  if (needs === "push") return isManifest ? "manifest uploads" : "blob upload requests";
  if (needs !== "pull") return null;
  if (isManifest) return "manifest requests";
  if (!path.includes("/blobs/")) return null;
  return method === "HEAD" ? "blob checks" : "blob downloads";
}

export function causeOf({ status, cause, body }: Reply): string | undefined {
  if (status < 500) return undefined;
  return cause ?? (body?.type === "bytes" ? messageIn(body.bytes) : undefined);
}
