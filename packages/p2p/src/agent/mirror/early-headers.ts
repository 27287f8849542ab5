// Decides whether a blob's response begins before its content is there. containerd 2.3 leaves a mirror that
// sends no headers for 30 s, and every node would then read a slow layer from the registry.
//
// After the headers, a failure can only close the connection. containerd then asks again, and that request
// gets no early headers, so that its failure has a status and the runtime falls back. It also gets a short
// deadline, because containerd cancels the whole pull after 5 minutes without progress.

import type { IncomingMessage } from "node:http";
import type { Clock, Timer } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";

const afterMs = 25_000;
const retryMs = 20_000;
const failedMs = 300_000;
const failedMax = 1_024;
/** These wait for headers without a limit, and do not ask again after an empty body. */
const patientClients = /^(containers|libpod|cri-o|skopeo|buildah)\//i;

function isImpatient({ headers, method }: IncomingMessage): boolean {
  return method === "GET" && !patientClients.test(headers["user-agent"] ?? "");
}

export class EarlyHeaders {
  readonly #clock: Clock;
  readonly #failed: BoundedCache<Digest, true>;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#failed = new BoundedCache({ max: failedMax, clock, ttlMs: failedMs });
  }

  /** Calls `send` when the headers are due. Returns null if the response must wait for its content. */
  schedule(request: IncomingMessage, digest: Digest, send: () => void): Timer | null {
    if (!isImpatient(request) || this.#failed.has(digest)) return null;
    return this.#clock.timer(afterMs, send);
  }

  /** Returns the time within which the response must begin, or null if the blob has not just failed. */
  deadlineMs(request: IncomingMessage, digest: Digest): number | null {
    return this.#failed.has(digest) && isImpatient(request) ? retryMs : null;
  }

  failed(digest: Digest): void {
    this.#failed.set(digest, true);
  }
}
