// Starts executions: of all selected images on request or on a schedule, and of single images when
// they are pushed or labelled.

import { err, ok, type Result } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import {
  addExecution,
  type CommitFailure,
  consumersOfTable,
  type EventConsumer,
  type EventConsumerGroup,
  type Execution,
  type ExecutionRequest,
  findProjectById,
  isFinal,
  type JobKind,
  type LogEvent,
  listExecutions,
  startExecution,
  sweepExecutions,
  type Trigger,
  tasksMax,
  withSnapshot,
} from "../../base/index.ts";
import { copyChangeIn, findRuleProblem, type ManifestOf } from "../../content/index.ts";
import { labelledArtifact } from "../../remote/index.ts";
import { isEnabled, type PreheatDeps, whyDisabled } from "./open-provider.ts";
import { followsEvents, type Policy, selectorsOf } from "./policy.core.ts";
import {
  cursorName,
  findInstance,
  type PolicyRef,
  type PreheatFailure,
  preheatJob,
  preheatPolicies,
  scheduleJob,
  vendorOf,
} from "./records.store.ts";
import {
  filtersOf,
  type Image,
  refusalOf,
  selectImage,
  selectImages,
  selectsEither,
} from "./selection.ts";
import { executionsKept, type TaskParameters } from "./task.job.ts";

/** The images of an execution, and a note on those that were left out. */
interface Plan {
  readonly images: readonly Image[];
  readonly note: string;
}

function requestOf(
  { id, projectId }: PolicyRef,
  trigger: Trigger,
  { images, note }: Plan,
): Omit<ExecutionRequest, "nowMs"> {
  const policy = { id, projectId };
  const tasks = images.map((image) => {
    const parameters: TaskParameters = { policy, image, isManual: trigger === "MANUAL" };
    return { kind: preheatJob, parameters };
  });
  return { vendor: vendorOf(policy), trigger, attributes: { note }, tasks };
}

/** Preheats all selected images. `actor` is null for a scheduled run. */
export async function runPolicy(
  deps: PreheatDeps,
  policy: Policy,
  actor: string | null,
): Promise<Result<Execution, PreheatFailure | CommitFailure>> {
  const { env, store } = deps;
  const plan = await withSnapshot(store, (reader) => planRun(deps, reader, policy));
  if (!plan.ok) return err({ code: "bad-request", message: plan.error });
  const request = requestOf(policy, actor === null ? "SCHEDULE" : "MANUAL", plan.value);
  const started = await startExecution(store, { ...request, actor, nowMs: env.clock.now() });
  // The worker sweeps only after it has run a task, and an execution may have none.
  await sweepExecutions(store, request.vendor, executionsKept);
  return started;
}

async function planRun(
  deps: PreheatDeps,
  reader: Snapshot,
  policy: Policy,
): Promise<Result<Plan, string>> {
  const project = await findProjectById(reader, policy.projectId);
  const instance = await findInstance(reader, policy.instanceId);
  if (project === null || instance === null) return err(`policy ${policy.name} was deleted`);
  if (!policy.enabled) return err(`preheat policy ${policy.name} is disabled`);
  if (!isEnabled(deps, instance)) return err(whyDisabled(instance));
  const executions = await listExecutions(reader, vendorOf(policy));
  const running = executions.find(({ status, trigger }) => trigger !== "EVENT" && !isFinal(status));
  if (running !== undefined) {
    return err(`execution ${running.id} of preheat policy ${policy.name} is still running`);
  }

  const images: Image[] = [];
  const refusals: string[] = [];
  const notes: string[] = [];
  for await (const image of selectImages(reader, policy)) {
    if (images.length + refusals.length === tasksMax) {
      notes.push(`only the first ${tasksMax} matching images were taken; narrow the filters`);
      break;
    }
    const refusal = await refusalOf(reader, deps.gate, { project, image });
    if (refusal === null) images.push(image);
    else refusals.push(`${image.repository}:${image.tag}: ${refusal}`);
  }
  const [first, ...others] = refusals;
  if (others.length > 0) notes.push(`skipped ${refusals.length} images, such as ${first}`);
  else if (first !== undefined) notes.push(`skipped ${first}`);
  else if (images.length === 0) notes.push("no image matches the filters");
  const problem = await findRuleProblem(reader, policy.project, selectorsOf(policy.selection));
  if (problem !== null) notes.push(problem);
  return ok({ images, note: notes.join("; ") });
}

export function createScheduleJob(deps: PreheatDeps): JobKind {
  return {
    name: scheduleJob,
    effects: ["sends-by-rule"],
    runsMax: 2,
    triesMax: 3,
    kept: 10,
    async run({ log }, parameters) {
      const reference = parameters as PolicyRef;
      const policy = await withSnapshot(deps.store, (reader) =>
        preheatPolicies.get(reader, reference),
      );
      if (policy === null) return;
      const started = await runPolicy(deps, policy, null);
      if (started.ok) log.info(`started preheat execution ${started.value.id}`);
      else if ("message" in started.error) throw new Error(started.error.message);
      else throw new Error("cannot start the preheat: the metadata store is busy");
    },
  };
}

export function createPreheatConsumers(deps: PreheatDeps): EventConsumerGroup {
  return consumersOfTable(preheatPolicies, cursorName, (policy) =>
    followsEvents(policy) ? consumerOf(deps, policy) : null,
  );
}

/** The task asks the pull policies, because a new image may not have its scan or signature yet. */
function consumerOf({ env }: PreheatDeps, policy: Policy): EventConsumer {
  const filters = filtersOf(policy);
  const manifestOf = (event: LogEvent): ManifestOf | null => {
    if (event.type === "artifact.pushed") {
      const { repository, digest, tags } = event;
      return tags.some((tag) => selectsEither(filters, tag)) ? { repository, digest } : null;
    }
    const change = copyChangeIn(event);
    if (change?.isRemoved === false)
      return { repository: change.repository, digest: change.original };
    const isAdded = event.type === "managed" && event.operation === "create";
    return filters.hasLabels && isAdded ? labelledArtifact(event) : null;
  };
  return {
    name: cursorName(policy),
    wants: (event) => filters.repository(manifestOf(event)?.repository ?? ""),
    async handle(transaction, events) {
      const images = new Map<string, Image>();
      for (const event of events) {
        const manifest = manifestOf(event);
        const image = manifest && (await selectImage(transaction, filters, manifest));
        // A new copy is no reason to preheat its original again.
        if (copyChangeIn(event) !== null && image?.digest === manifest?.digest) continue;
        if (image !== null) images.set(`${image.repository}@${image.digest}`, image);
      }
      if (images.size === 0) return;
      const request = requestOf(policy, "EVENT", { images: [...images.values()], note: "" });
      await addExecution(transaction, { ...request, nowMs: env.clock.now() });
    },
  };
}
