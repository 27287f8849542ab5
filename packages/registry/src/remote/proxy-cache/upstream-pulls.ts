// Reports the pulls that the cache serves to its upstream, whose retention rules would otherwise delete
// the images that are used most.

import { type Env, ok } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import {
  type PullReportStore,
  PullReports,
  type ReportFailure,
  type UnsentPull,
} from "@sampan/oci/remote";
import { manifestTimeoutMs } from "./manifest-fills.ts";
import type { CachedRepository, FetchFailure, Tasks } from "./upstream.ts";

export interface UpstreamPulls {
  /** `isCounted` is true if the pull has caused a GET of the upstream's manifest. */
  note(
    repository: CachedRepository,
    pull: { readonly digest: Digest; readonly agoMs: number; readonly isCounted: boolean },
  ): void;
  /** Sends what an earlier process has left. `find` returns null for a repository that is not cached. */
  restore(
    pulls: readonly UnsentPull[],
    find: (name: string) => Promise<CachedRepository | null>,
  ): void;
  /** Starts to save the reports that have not been sent. */
  close(): void;
}

export function createUpstreamPulls(
  env: Env,
  { tasks, unsentPulls }: { readonly tasks: Tasks; readonly unsentPulls?: PullReportStore },
): UpstreamPulls {
  const stop = new AbortController();
  const reports = new PullReports(env, stop.signal, unsentPulls);

  async function report(
    find: () => Promise<CachedRepository | null>,
    digest: string,
    pulledAgoMs: number,
  ) {
    const reference = { type: "digest", digest: digest as Digest } as const;
    const reported = await tasks.run<unknown>(manifestTimeoutMs, async (signal) => {
      const repository = await find();
      if (repository === null || repository.isOnDockerHub) return ok(null);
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
      const send = (agoMs: number, digest: string) => report(async () => repository, digest, agoMs);
      reports.note({ ...pull, repository: repository.name, report: send });
    },
    restore(pulls, find) {
      reports.restore(pulls, (name) => (agoMs, digest) => report(() => find(name), digest, agoMs));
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
