// Retention policies, which delete the artifacts or tags of a project that no rule retains.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import type { JobKind } from "../../base/index.ts";
import type { OpenLocalRepository } from "../../content/index.ts";
import type { Connect } from "../../remote/index.ts";
import { executionRoutes } from "./executions.api.ts";
import { policyRoutes } from "./policies.api.ts";
import { createProjectCleanup } from "./policies.ts";
import { pullTimesRoutes } from "./pull-times.api.ts";
import { type RunParameters, retentionJob, sweepJob } from "./records.store.ts";
import { createReplicaPulls } from "./replica-pulls.ts";

/** A run waits for the pulls of other processes when it starts, and again at this interval. */
const pullsAgeMsMax = 10_000;

export interface RetentionDeps {
  readonly store: Store;
  readonly localRepository: OpenLocalRepository;
  readonly connect: Connect;
  /** Resolves when every process has written the pulls that it served before `sinceMs`. */
  readonly flushPulls: (sinceMs: number) => Promise<void>;
  /** Resolves when the caches have had time to report the pulls of the last outage. */
  readonly awaitReports?: (signal: AbortSignal) => Promise<void>;
}

export function createRetentionFeature(
  env: Env,
  deps: RetentionDeps,
  { graceMs }: { readonly graceMs: number },
): Feature {
  const { store, localRepository, flushPulls, awaitReports } = deps;
  const run: JobKind = {
    name: retentionJob,
    effects: (parameters) => (parameters["isDryRun"] === true ? "none" : ["deletes-by-rule"]),
    runsMax: 2,
    hasLongSteps: true,
    triesMax: 3,
    kept: 20,
    async run(context, parameters, signal) {
      const { runExecution } = await import("./execution.job.ts");
      const startMs = env.clock.monotonic();
      const flush = async () => {
        await awaitReports?.(signal);
        await flushPulls(Math.max(startMs, env.clock.monotonic() - pullsAgeMsMax));
      };
      const given = {
        ...(parameters as RunParameters),
        store,
        localRepository,
        flushPulls: flush,
        replicaPulls: createReplicaPulls(env, deps, signal),
        graceMs,
      };
      await runExecution(context, given, signal);
    },
  };
  const sweep: JobKind = {
    name: sweepJob,
    effects: "none",
    runsMax: 1,
    triesMax: 20,
    kept: 10,
    async run(_context, parameters) {
      const { sweepPolicy } = await import("./history.ts");
      await sweepPolicy(store, Number(parameters["policy"]));
    },
  };
  return {
    routes: [
      ...withDeps({ localRepository }, policyRoutes),
      ...executionRoutes,
      ...withDeps(deps, pullTimesRoutes),
    ],
    jobKinds: [run, sweep],
    consumers: [createProjectCleanup(env)],
  };
}
