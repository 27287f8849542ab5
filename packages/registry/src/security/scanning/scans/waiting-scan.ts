// Makes a scan wait for the first load of the advisories that it needs. A waiting scan is a postponed
// task, so it holds no job slot and survives a restart.

import type { NeededEcosystems } from "@sampan/scanner/coverage";
import { type Attributes, type JobContext, JobPostponed } from "../../../base/index.ts";
import type { Advisories, Loading } from "../../advisories/advisories.job.ts";

type Loader = Pick<Advisories, "requestLoads">;

interface Run {
  readonly parameters: Attributes;
  readonly context: JobContext;
  readonly signal: AbortSignal;
}

/** The task's parameter `waiting`, so the names are stored names. */
interface Waiting extends NeededEcosystems {
  readonly sinceMs: number;
}

/** A scan stays in its slot while a load is new, because a small one ends within moments. */
const newLoadPollMs = 50;
const postponedMsMin = 1_000;
const postponedMsMax = 30_000;

/** Throws `JobPostponed` while an ecosystem is loading, and `ScanError` as `requestLoads` does. */
export async function waitForAdvisories(
  loader: Loader,
  { ecosystems, optional }: NeededEcosystems,
  { parameters, context, signal }: Run,
): Promise<void> {
  const { clock } = context.env;
  const sinceMs = waitingOf(parameters)?.sinceMs ?? clock.now();
  let loading = await loader.requestLoads(ecosystems, sinceMs, optional);
  while (loading.length > 0 && loading.every(({ isNew }) => isNew)) {
    await clock.sleep(newLoadPollMs, signal);
    loading = await loader.requestLoads(ecosystems, sinceMs, optional);
  }
  if (loading.length === 0) return;
  for (const load of loading) context.log.info(describe(load));
  // Looking again costs two transactions, so a long wait has long pauses.
  const pauseMs = Math.round((clock.now() - sinceMs) / 10);
  const waitMs = Math.min(postponedMsMax, Math.max(postponedMsMin, pauseMs));
  throw new JobPostponed(waitMs, { ...parameters, waiting: { ecosystems, optional, sinceMs } });
}

/** Goes on waiting if the scan was postponed, without reading the image's packages again. */
export async function resumeWaiting(loader: Loader, run: Run): Promise<void> {
  const waiting = waitingOf(run.parameters);
  if (waiting !== undefined) await waitForAdvisories(loader, waiting, run);
}

function waitingOf(parameters: Attributes): Waiting | undefined {
  return parameters["waiting"] as Waiting | undefined;
}

function describe({ ecosystem, progress }: Loading): string {
  const what = `waiting for the first load of the ${ecosystem} advisories`;
  if (progress === null) return what;
  const { phase, unit, done, total } = progress;
  return `${what}: ${phase}, ${done}${total === null ? "" : ` of ${total}`} ${unit}`;
}
