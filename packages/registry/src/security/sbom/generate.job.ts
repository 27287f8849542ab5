// The job that generates the SBOMs of one image. It pushes the new accessories, records them and
// only then deletes the old ones, so a failure never leaves the image without an SBOM. The next
// successful run deletes what a crashed one left behind.

import { type Env, errorMessage, IoError, ok } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type JobContext, type JobKind, runTransaction, withSnapshot } from "../../base/index.ts";
import {
  type Documents,
  deleteArtifact,
  type ImageSbomRecord,
  isBeingDeleted,
  listReferrers,
  type ManifestOf,
  sbomRecords,
  sbomTypes,
  statManifest,
} from "../../content/index.ts";
import { isInProgress } from "../scanning/scan.core.ts";
import type { Scans } from "../scanning/scan-services.ts";
import { emitScanFinished } from "../scanning/scans/finished-event.store.ts";
import { buildAccessory, sbomCreator } from "./accessory.ts";
import { type AccessoryDeps, pushSbom, sbomActor } from "./accessory-push.ts";
import { sbomJobName } from "./sbom.core.ts";

export interface GenerateDeps extends AccessoryDeps {
  readonly scans: Pick<Scans, "inventory">;
}

type Request = {
  readonly repository: RepositoryName;
  readonly digest: Digest;
  readonly reportId: string;
};

/** A run deletes at most this many old accessories of each format. */
const replacedMax = 100;

export function createSbomJob(
  env: Env,
  deps: GenerateDeps,
  { version }: { readonly version: string },
): JobKind {
  const { store, scans } = deps;

  async function generate(request: Request, { log }: JobContext, signal: AbortSignal) {
    const { repository, digest } = request;
    const findSubject = () =>
      withSnapshot(store, async (reader) =>
        (await isPending(reader, request)) && !(await isBeingDeleted(reader, repository))
          ? statManifest(reader, repository, { type: "digest", digest })
          : null,
      );
    if ((await findSubject()) === null) return;
    log.info(`generating the SBOM of ${repository}@${digest}`);
    const inventory = await scans.inventory({ repository, digest }, signal);
    for (const warning of inventory.warnings) log.warn(warning);
    // Reading the layers takes time, and a push would recreate a deleted repository.
    const subject = await findSubject();
    if (subject === null) return;

    const pushed: Digest[] = [];
    const push = async (format: keyof typeof sbomTypes): Promise<Digest> => {
      signal.throwIfAborted();
      const facts = { repository, subject, format, createdMs: env.clock.now() };
      const parts = await buildAccessory({ ...facts, toolVersion: version }, inventory);
      const accessory = await pushSbom(env, deps, repository, parts);
      pushed.push(accessory);
      return accessory;
    };
    let documents: Documents;
    try {
      const spdx = await push("spdx");
      documents = { spdx, cyclonedx: await push("cyclonedx"), version };
    } catch (error) {
      await remove(repository, pushed, log);
      throw error;
    }

    // The list is read first, so that it cannot contain the accessories of a later request.
    const generated = await withSnapshot(store, (reader) => listGenerated(reader, request));
    if (await finish(request, { status: "Success", documents })) {
      log.info(`listed ${inventory.packages.length} packages`);
      const replaced = generated.filter((other) => !pushed.includes(other));
      await remove(repository, replaced, log);
    } else {
      await remove(repository, pushed, log);
    }
  }

  /** Returns false if the request was stopped or replaced, or the image was deleted. */
  async function finish(request: Request, outcome: Partial<ImageSbomRecord>): Promise<boolean> {
    const endMs = env.clock.now();
    const result = await runTransaction<boolean, never>(store, async (transaction) => {
      const record = await sbomRecords.get(transaction, request);
      if (record?.type !== "image" || record.reportId !== request.reportId) return ok(false);
      // An earlier attempt of this transaction may have committed.
      if (record.status === outcome.status && record.endMs === endMs) return ok(true);
      if (!isInProgress(record.status)) return ok(false);
      sbomRecords.put(transaction, request, { ...record, ...outcome, endMs });
      emitScanFinished(transaction, request, { ...record, ...outcome, endMs });
      return ok(true);
    });
    if (result.ok) return result.value;
    throw new IoError("unavailable", `cannot record the SBOM: ${result.error.code}`);
  }

  async function remove(
    repository: RepositoryName,
    digests: readonly Digest[],
    log: JobContext["log"],
  ): Promise<void> {
    for (const digest of digests) {
      const nowMs = env.clock.now();
      const deleted = await deleteArtifact(store, { repository, digest, actor: sbomActor, nowMs });
      if (!deleted.ok && deleted.error.code !== "manifest-unknown") {
        log.warn(`cannot delete the unused SBOM ${digest}: ${deleted.error.code}`);
      }
    }
  }

  return {
    name: sbomJobName,
    effects: "none",
    runsMax: 4,
    hasLongSteps: true,
    triesMax: 1,
    kept: 200,
    async run(context, parameters, signal) {
      const request = parameters as Request;
      try {
        await generate(request, context, signal);
      } catch (error) {
        // After an abort, the queue either marks the task as stopped or runs it again.
        if (!signal.aborted) {
          await finish(request, { status: "Error", message: errorMessage(error) });
        }
        throw error;
      }
    },
  };
}

async function isPending(reader: Reader, request: Request): Promise<boolean> {
  const record = await sbomRecords.get(reader, request);
  const isCurrent = record?.type === "image" && record.reportId === request.reportId;
  return isCurrent && isInProgress(record.status);
}

/** Lists the SBOMs that Sampan or Harbor generated for the image. */
async function listGenerated(reader: Reader, image: ManifestOf): Promise<Digest[]> {
  const of = { repository: image.repository, subject: image.digest };
  const digests: Digest[] = [];
  for (const { artifactType } of Object.values(sbomTypes)) {
    const page = await listReferrers(reader, of, { artifactType, after: null, limit: replacedMax });
    for (const { digest, annotations } of page.referrers) {
      if ([sbomCreator, "Harbor"].includes(annotations["created-by"] ?? "")) digests.push(digest);
    }
  }
  return digests;
}
