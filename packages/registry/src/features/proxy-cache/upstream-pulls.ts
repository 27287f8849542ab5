// Reports the pulls that the cache serves to its upstream, whose retention rules would otherwise delete
// the images that are used most.

import { type Env, ok } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import { PullReports, type ReportFailure } from "@sampan/oci/remote";
import { manifestTimeoutMs } from "./manifest-fills.ts";
import type { CachedRepository, FetchFailure, Tasks } from "./upstream.ts";

export interface UpstreamPulls {
  /** `isCounted` is true if the pull has caused a GET of the upstream's manifest. */
  note(
    repository: CachedRepository,
    pull: { readonly digest: Digest; readonly agoMs: number; readonly isCounted: boolean },
  ): void;
  /** Drops the reports that have not been sent. */
  close(): void;
}

export function createUpstreamPulls(env: Env, { tasks }: { readonly tasks: Tasks }): UpstreamPulls {
  const stop = new AbortController();
  const reports = new PullReports(env, stop.signal);

  async function report(repository: CachedRepository, digest: Digest, pulledAgoMs: number) {
    const reference = { type: "digest", digest } as const;
    const reported = await tasks.run<unknown>(manifestTimeoutMs, async (signal) => {
      const upstream = await repository.upstream(signal);
      const head = await upstream.headManifest(reference, signal, { pulledAgoMs });
      if (!head.ok) return head;
      return head.value.pull === undefined ? upstream.getManifest(reference, signal) : ok(null);
    });
    return reported.ok ? null : reportFailureOf(reported.error);
  }

  return {
    note(repository, pull) {
      if (repository.isOnDockerHub) return;
      const send = (agoMs: number) => report(repository, pull.digest, agoMs);
      reports.note({ ...pull, repository: repository.name, report: send });
    },
    close: () => stop.abort(),
  };
}

function reportFailureOf(failure: FetchFailure): ReportFailure {
  const message = "message" in failure ? failure.message : failure.code;
  if (failure.code === "not-found") return { status: 404, message };
  // `unavailable` means that the endpoint was deleted or cannot be used, which no retry would change.
  const isBroken = failure.code === "failed" && failure.cause !== "unavailable";
  return { status: isBroken || failure.code === "too-many-requests" ? 503 : 403, message };
}
