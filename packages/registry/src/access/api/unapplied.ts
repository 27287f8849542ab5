// Names request fields that had no effect in a `Warning` header, as the Kubernetes API does.

import type { ApiReply } from "./route.ts";

/** Further warnings are dropped, to keep the header short. */
const warningsMax = 8;
const warningCharsMax = 200;

export function withWarnings<Body = never>(
  reply: ApiReply<NoInfer<Body>>,
  texts: readonly (string | false)[],
  prefix = "not applied",
): ApiReply<Body> {
  const added = texts
    .filter((text) => text !== false)
    .slice(0, warningsMax)
    // A text may contain a key from the request.
    .map((text) => text.slice(0, warningCharsMax).replace(/[^ -~]|["\\]/g, "?"))
    .map((text) => `299 - "${prefix}: ${text}"`);
  if (added.length === 0) return reply;
  const before = reply.headers?.["Warning"] ?? [];
  return { ...reply, headers: { ...reply.headers, Warning: [before, added].flat().join(", ") } };
}
