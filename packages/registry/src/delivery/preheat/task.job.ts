// The P2P_PREHEAT job, which hands one image to a provider and waits for the result.

import { err, IoError, ok, type Result } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import type { Snapshot } from "@sampan/kv/txn";
import { createPreheatCredentials } from "../../access/index.ts";
import {
  FinalJobError,
  findProjectById,
  type JobContext,
  type JobKind,
  withSnapshot,
} from "../../base/index.ts";
import {
  isEnabled,
  type OpenedProvider,
  openProvider,
  type PreheatDeps,
  whyDisabled,
} from "./open-provider.ts";
import type { Policy } from "./policy.core.ts";
import type { PreheatProgress, ProviderJob } from "./provider.ts";
import { findInstance, type PolicyRef, preheatJob, preheatPolicies } from "./records.store.ts";
import { type Image, refusalOf } from "./selection.ts";

export type TaskParameters = {
  readonly policy: PolicyRef;
  readonly image: Image;
  /** Someone is waiting for the result of a manual run, so its tasks are not retried. */
  readonly isManual: boolean;
};

export const executionsKept = 50;
/** The time limit of one attempt. The provider's credential expires with it. */
const preheatMsMax = 30 * 60_000;
const pollBackoff = { firstMs: 50, maxMs: 5_000 };
/** Consecutive failed polls that are retried, so that a task survives a restart of the provider. */
const pollRetriesMax = 8;
const detailsMax = 1_000;
const errorCharsMax = 500;

const policyDeleted = "the preheat policy was deleted";

export function createPreheatJob(deps: PreheatDeps): JobKind {
  const { env, store } = deps;
  const issueCredential = createPreheatCredentials(env, deps);

  async function preheat({ log }: JobContext, task: TaskParameters, signal: AbortSignal) {
    const { image } = task;
    const prepared = await withSnapshot(store, (reader) => prepare(deps, reader, task));
    const Failure = task.isManual ? FinalJobError : Error;
    if (!prepared.ok) throw new Failure(`${image.repository}:${image.tag}: ${prepared.error}`);
    const { policy, provider, secrets, name } = prepared.value;
    const issued = await issueCredential(image.repository, preheatMsMax / 1_000);
    if (!issued.ok) throw new Error("cannot issue a pull credential: the metadata store is busy");
    const authorization = issued.value;
    const printable = (text: string) => redact(text, [...secrets, authorization]);
    const failure = (cause: string) => new Failure(`preheat instance ${name}: ${printable(cause)}`);

    log.info(`sending ${image.repository}:${image.tag} (${image.digest}) to ${name}`);
    const order = { ...image, ...policy.reach, authorization, timeoutMs: preheatMsMax };
    let job: ProviderJob | undefined;
    let progress: PreheatProgress;
    try {
      job = await provider.start(order, signal);
      log.info(`waiting for job ${job.id}`);
      progress = await waitFor(deps, { job, policy }, signal);
    } catch (error) {
      job?.cancel?.();
      throw error instanceof IoError ? failure(error.message) : error;
    }
    for (const line of progress.details.slice(0, detailsMax)) log.info(printable(line));
    if (progress.state === "failed") throw failure(progress.error);
    log.info("preheat finished");
  }

  return {
    name: preheatJob,
    effects: (parameters) => (parameters["isManual"] === true ? ["sends-by-rule"] : ["sends"]),
    runsMax: 4,
    // The retries span 5 to 10 minutes, in which a new image may get its scan or its signature.
    hasLongSteps: true,
    triesMax: 7,
    kept: executionsKept,
    run: (context, parameters, signal) => preheat(context, parameters as TaskParameters, signal),
  };
}

async function prepare(
  deps: PreheatDeps,
  reader: Snapshot,
  task: TaskParameters,
): Promise<Result<OpenedProvider & { readonly policy: Policy; readonly name: string }, string>> {
  const policy = await preheatPolicies.get(reader, task.policy);
  const project = policy && (await findProjectById(reader, policy.projectId));
  const instance = policy && (await findInstance(reader, policy.instanceId));
  if (!policy || !project || !instance) throw new FinalJobError(policyDeleted);
  if (!isEnabled(deps, instance)) return err(whyDisabled(instance));
  const refusal = await refusalOf(reader, deps.gate, { project, image: task.image });
  if (refusal !== null) return err(refusal);
  const opened = await openProvider(deps, instance);
  return opened.ok ? ok({ ...opened.value, policy, name: instance.name }) : opened;
}

async function waitFor(
  { env, store }: PreheatDeps,
  { job, policy }: { readonly job: ProviderJob; readonly policy: PolicyRef },
  signal: AbortSignal,
): Promise<PreheatProgress> {
  const endMs = env.clock.monotonic() + preheatMsMax;
  let failures = 0;
  for (let polls = 0; env.clock.monotonic() < endMs; polls += 1) {
    try {
      const progress = await job.progress(signal);
      if (progress.state !== "running") return progress;
      failures = 0;
    } catch (error) {
      failures += 1;
      if (!(error instanceof IoError) || failures > pollRetriesMax) throw error;
    }
    await env.clock.sleep(backoffMs(pollBackoff, polls), signal);
    const current = await withSnapshot(store, (reader) => preheatPolicies.get(reader, policy));
    if (current === null) throw new FinalJobError(policyDeleted);
  }
  throw new IoError("timeout", `job ${job.id} did not finish in ${preheatMsMax / 60_000} minutes`);
}

/** `secrets` are header values. A provider may quote one with or without its scheme. */
function redact(text: string, secrets: readonly string[]): string {
  const hidden = secrets.reduce(
    (rest, secret) => rest.replaceAll(secret.replace(/^(?:Basic|Bearer) /, ""), "***"),
    text,
  );
  return hidden.replace(/\p{Cc}+/gu, " ").slice(0, errorCharsMax);
}
