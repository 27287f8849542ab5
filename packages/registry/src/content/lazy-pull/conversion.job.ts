// The job that gives one image or index its eStargz copy. It stores all blobs first, and then attaches the
// manifests, the requested one last, so a name never leads to an incomplete copy. A run after a crash finds
// the layers that are done. A job that ends without a copy gives back what it has stored.

import { AssertionError, type Env, errorMessage } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { type Digest, type RepositoryName, requiredBlobs } from "@sampan/oci/model";
import {
  FinalJobError,
  isReadOnly,
  type JobKind,
  JobPostponed,
  jobExecutions,
  jobLeases,
  jobTasks,
  withSnapshot,
} from "../../base/index.ts";
import { deleteBlob } from "../blobs/blob-links.ts";
import { putManifest } from "../manifests/manifest-push.ts";
import { type ConversionRecord, conversionRecords } from "./conversions.store.ts";
import { type Build, buildCopy, type NewCopy } from "./copies.ts";
import { createLayerProvider, type ProvideLayer } from "./layers.ts";
import { bulkJobName, conversionJobName } from "./lazy-pull.core.ts";
import { deleteCopy } from "./removal.ts";
import { type ConversionDeps, change, checkRun, type Run, Unwanted, writeError } from "./run.ts";

/** With the queue's backoff, these cover an outage of at least ten minutes. */
const triesMax = 8;
const messageCharsMax = 1_000;

/** A bulk conversion starts no layer while its process runs another conversion. */
export function createConversionJobs(env: Env, deps: ConversionDeps): JobKind[] {
  const provideLayer = createLayerProvider(env);
  const urgent = new Set<Promise<void>>();
  const job = createJob(env, deps, provideLayer);
  const runUrgently: JobKind["run"] = (...args) => {
    const running = job.run(...args).finally(() => urgent.delete(running));
    urgent.add(running);
    return running;
  };
  const bulk = createJob(env, deps, async (run, layer) => {
    while (urgent.size > 0) await unlessAborted(Promise.allSettled(urgent), run.signal);
    return provideLayer(run, layer);
  });
  return [
    // A large image does not hold up all others, and most of a process's job slots stay free.
    { ...job, name: conversionJobName, runsMax: 2, hasLongSteps: true, run: runUrgently },
    { ...bulk, name: bulkJobName, runsMax: 1, hasLongSteps: true },
  ];
}

function createJob(
  env: Env,
  deps: ConversionDeps,
  provideLayer: ProvideLayer,
): Omit<JobKind, "name" | "runsMax"> {
  return {
    effects: "none",
    triesMax,
    kept: 200,
    async run({ execution, log }, parameters, signal) {
      const original = parameters as {
        readonly repository: RepositoryName;
        readonly digest: Digest;
      };
      const { task, lease, record } = await withSnapshot(deps.store, async (reader) => {
        const id = (await jobExecutions.get(reader, execution))?.firstTask ?? 0;
        const [task, lease, record] = await Promise.all([
          jobTasks.get(reader, id),
          jobLeases.get(reader, id),
          conversionRecords.get(reader, original),
        ]);
        return { task, lease, record };
      });
      if (task === null || lease === null || record?.task !== task.id) return;
      const ids = { task: task.id, run: lease.run, actor: record.actor };
      const run: Run = { ...deps, ...original, ...ids, env, log, signal, linked: new Set() };
      const attached: NewCopy[] = [];
      try {
        await convert(
          { run, provideLayer, copies: [], warnings: [], visited: new Map() },
          attached,
        );
      } catch (error) {
        if (error instanceof JobPostponed || error instanceof AssertionError) throw error;
        const isUnwanted = error instanceof Unwanted;
        const isLast = error instanceof FinalJobError || task.fails + 1 >= triesMax;
        if (signal.aborted ? await isStopping(run) : isUnwanted || isLast) {
          await giveBack(run, attached).catch((cause: unknown) =>
            log.warn(`garbage collection will free the unused layers: ${errorMessage(cause)}`),
          );
        }
        if (isUnwanted) return;
        if (isLast && !signal.aborted)
          await finish(run, { failure: errorMessage(error).slice(0, messageCharsMax) });
        throw error;
      }
    },
  };
}

async function convert(build: Build, attached: NewCopy[]): Promise<void> {
  const { run, copies, warnings } = build;
  const { log, repository, digest, signal } = run;
  await checkRun(run);
  const built = await buildCopy(build, digest);
  await checkRun(run);
  if (!built.ok) throw new FinalJobError(`cannot convert ${repository}@${digest}: ${built.error}`);
  const used = new Set(
    copies.flatMap(({ manifest }) => requiredBlobs(manifest).map((blob) => blob.digest)),
  );
  for (const layer of copies.flatMap(({ manifest }) =>
    manifest.type === "image" ? manifest.layers : [],
  )) {
    if (run.hashPieces && run.linked.has(layer.digest)) {
      await unlessAborted(run.hashPieces(layer.digest), signal);
    }
  }
  for (const copy of copies) {
    await attach(run, copy);
    attached.push(copy);
  }
  attached.length = 0;
  for (const blob of used) run.linked.delete(blob);
  await giveBack(run, []);
  for (const warning of warnings) log.warn(warning);
  log.info(`the copy of ${repository}@${digest} is ${built.value.digest}`);
  const [first, ...others] = warnings;
  const more = others.length === 0 ? "" : `; the job's log has ${others.length} more`;
  await finish(
    run,
    first === undefined ? null : { warning: first.slice(0, messageCharsMax) + more },
  );
}

async function attach(run: Run, { original, digest, bytes, manifest, isSparse }: NewCopy) {
  await checkRun(run);
  const pushed = await putManifest(run.store, {
    repository: run.repository,
    tags: [],
    digest,
    manifest,
    bytes: bytes.length,
    content: { type: "inline", bytes },
    origin: { type: "conversion", convertedFrom: original },
    sparse: isSparse,
    actor: run.actor,
    nowMs: run.env.clock.now(),
  });
  if (pushed.ok) return;
  await checkRun(run);
  throw await writeError(run, pushed.error);
}

async function isStopping({ store, task }: Run): Promise<boolean> {
  return (await withSnapshot(store, (reader) => jobLeases.get(reader, task)))?.isStopping === true;
}

/** Ends the quota's reservations. A blob that another copy references by now stays. */
async function giveBack(run: Run, attached: readonly NewCopy[]): Promise<void> {
  const { env, store, repository, actor, linked } = run;
  if (linked.size + attached.length === 0 || (await isReadOnly(store))) return;
  const by = { repository, actor, nowMs: env.clock.now() };
  for (const { digest } of attached.toReversed()) await deleteCopy(store, { ...by, digest });
  for (const digest of linked) await deleteBlob(store, { ...by, digest });
}

/** A copy without a warning needs no record. */
function finish(
  run: Run,
  outcome: Pick<ConversionRecord, "failure" | "warning"> | null,
): Promise<void> {
  return change(run, async (transaction) => {
    const record = await conversionRecords.get(transaction, run);
    if (record?.task !== run.task) return;
    if (outcome === null) conversionRecords.delete(transaction, run);
    else conversionRecords.put(transaction, run, { ...record, ...outcome });
  });
}
