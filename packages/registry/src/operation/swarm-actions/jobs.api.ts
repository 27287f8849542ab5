// Preheats an image of this registry on the swarm's nodes.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { parseReference, parseRepositoryName } from "@sampan/oci/model";
import {
  type ApiReply,
  commitFailed,
  createPreheatCredentials,
  failed,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiSwarmImage,
  type ApiSwarmJob,
  pathParams,
  readReasonToWait,
  swarmJobSchema,
  swarmPreheatSchema,
  waitingText,
} from "../../base/index.ts";
import { type ManifestOf, reasonToRefuse, statManifest } from "../../content/index.ts";
import { summarizeJob } from "./job-summary.ts";
import { type JobPort, type Supernodes, whyUnusable } from "./supernodes.ts";

export interface SwarmJobDeps {
  readonly store: Store;
  readonly supernodes: Supernodes;
  readonly registryName: () => string;
}

interface NamedImage extends ManifestOf {
  /** The tag or digest in the request. */
  readonly reference: string;
}

const base = "/api/v2.0/system/p2p";
/** Only administrators have this permission; it cannot be granted to robots. */
const access = { system: "configuration:update" } as const;
const jobsPath = "/oapi/v1/jobs";
/** The job's credential expires with it. */
const preheatSecondsMax = 3_600;
const jobParams = pathParams({ job: { type: "string", maxLength: 64 } });

export const swarmJobRoutes = [
  route({
    operation: "sampanPreheatImage",
    method: "POST",
    path: `${base}/preheats`,
    access,
    audit: "job",
    // A preheat only pulls.
    evenReadOnly: true,
    schema: { body: swarmPreheatSchema, reply: swarmJobSchema },
    async handle(context, { body }, deps: SwarmJobDeps) {
      const [image, hold] = await read(context, (reader) =>
        Promise.all([findImage(reader, body), readReasonToWait(reader, "sends-by-rule")]),
      );
      if (!image.ok) return image.error;
      const blocked = await read(context, (reader) =>
        reasonToRefuse(reader, image.value.repository, image.value),
      );
      if (blocked !== null) return failed("precondition", `cannot preheat: ${blocked}`);
      if (hold !== null) return failed("precondition", `preheats are ${waitingText(hold)}`);
      const surveyed = await deps.supernodes.survey();
      const port = surveyed.find((each) => each.access !== "none")?.port;
      if (port === undefined)
        return failed("precondition", `cannot preheat: ${whyUnusable(surveyed)}`);
      const { repository, reference } = image.value;
      // The nodes get a token for this one repository, and the pull policies apply to it.
      const issued = await createPreheatCredentials(context.env, deps)(
        repository,
        preheatSecondsMax,
      );
      if (!issued.ok) return commitFailed(issued.error);
      const args = {
        type: "image",
        url: `https://${deps.registryName()}/v2/${repository}/manifests/${reference}`,
        headers: { authorization: issued.value },
        scope: "all_peers",
        zone: body.zone ?? "",
        timeout: preheatSecondsMax * 1e9,
      };
      return jobReply(port, await port.call("POST", jobsPath, { type: "preheat", args }), 201);
    },
  }),
  route({
    operation: "sampanGetSwarmJob",
    method: "GET",
    path: `${base}/jobs/:job`,
    access: { system: "configuration:read" },
    schema: { params: jobParams, reply: swarmJobSchema },
    handle: (_context, { params }, deps: SwarmJobDeps) => callJob(deps, "GET", params.job),
  }),
  route({
    operation: "sampanCancelSwarmJob",
    method: "DELETE",
    path: `${base}/jobs/:job`,
    access,
    audit: "job",
    evenReadOnly: true,
    schema: { params: jobParams, reply: swarmJobSchema },
    handle: (_context, { params }, deps: SwarmJobDeps) => callJob(deps, "DELETE", params.job),
  }),
];

/** A request cannot name another registry, so it cannot make a supernode read any other address. */
async function findImage(
  reader: Reader,
  { repository: name, tag, digest }: ApiSwarmImage,
): Promise<Result<NamedImage, ApiReply>> {
  const reference = digest ?? tag ?? "";
  const [repository, parsed] = [parseRepositoryName(name), parseReference(reference)];
  if (!repository.ok || !parsed.ok || (tag !== undefined && digest !== undefined)) {
    return err(failed("bad-request", "expected a repository's name, and either a tag or a digest"));
  }
  const found = await statManifest(reader, repository.value, parsed.value);
  if (found === null)
    return err(
      failed("not-found", `this registry has no image ${name}${digest ? "@" : ":"}${reference}`),
    );
  return ok({ repository: repository.value, digest: found.digest, reference });
}

async function callJob(
  { supernodes }: SwarmJobDeps,
  method: "GET" | "DELETE",
  job: string,
): Promise<ApiReply<ApiSwarmJob>> {
  const [, portId, id] = /^(\w+)-(\d{1,15})$/.exec(job) ?? [];
  const port = supernodes.ports().find((each) => each.id === portId);
  if (port === undefined)
    return failed("not-found", `no supernode of this registry has job ${job}`);
  return jobReply(port, await port.call(method, `${jobsPath}/${id}`), 200);
}

const failures = { 404: "not-found", 422: "bad-request", 429: "too-many-requests" } as const;

function jobReply(
  { id, name }: JobPort,
  called: Awaited<ReturnType<JobPort["call"]>>,
  status: number,
): ApiReply<ApiSwarmJob> {
  if (!called.ok) {
    const failure = failures[called.error.status as keyof typeof failures] ?? "unavailable";
    return failed(failure, `supernode ${name}: ${called.error.message}`);
  }
  const job = summarizeJob(id, called.value["preheat"]);
  return job ? reply(status, job) : failed("unavailable", `supernode ${name} returned no job`);
}
