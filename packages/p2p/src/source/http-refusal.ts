// The part of a refusal that the head of an HTTP response decides.

import { effectiveStatus, type HttpResponse, parseAnnouncedWait } from "@sampan/oci/remote";
import type { Refusal } from "./source.ts";

/** `nowMs` stands in for a missing Date header. */
export function statusAndWait(
  response: HttpResponse,
  nowMs?: number,
): Pick<Refusal, "status" | "retryAfterMs"> {
  const status = effectiveStatus(response);
  // A client would not understand an unexpected status, such as 2xx or 3xx, as an error.
  if (status < 400 || status > 599) return { status: 502 };
  const retryAfterMs =
    status === 429 || status === 503 ? parseAnnouncedWait(response, nowMs) : null;
  return retryAfterMs ? { status, retryAfterMs } : { status };
}
