// Harbor's operations that start and stop the scan of an artifact and return its log.

import { err, ok, type Result } from "@sampan/env";
import {
  type ApiReply,
  type ApiRequest,
  authorize,
  type Context,
  commitFailed,
  failed,
  projectIn,
  read,
  reply,
  requestActor,
  route,
} from "../../../access/index.ts";
import { type ApiScanType, scanTypeSchema } from "../../../base/index.ts";
import {
  type ArtifactParams,
  artifactAt,
  artifactParams,
  artifactPath,
  type ManifestOf,
  repositoryIn,
} from "../../../content/index.ts";
import type { SbomScans, ScanOutcome, Scans } from "../scan-services.ts";
import { readScanLog, stopScan } from "./scan-queue.ts";

export interface ScanApiDeps {
  readonly scans: Scans;
  /** Null if the registry does not generate SBOMs. */
  readonly sbom: SbomScans | null;
}

const optionalBody = { ...scanTypeSchema, type: ["object", "null"] } as const;

const logParams = {
  type: "object",
  required: [...artifactParams.required, "report"],
  properties: { ...artifactParams.properties, report: { type: "string", maxLength: 255 } },
} as const;

export const scanRoutes = [
  route({
    operation: "scanArtifact",
    method: "POST",
    path: `${artifactPath}/scan`,
    access: { project: "scan:create" },
    audit: "job",
    schema: { params: artifactParams, body: optionalBody },
    async handle(context, request, deps: ScanApiDeps) {
      const resolved = await resolve(context, request, deps, "create");
      if (!resolved.ok) return resolved.error;
      const { manifest, sbom } = resolved.value;
      const { actor } = requestActor(context, request.identity);
      const scan = { ...manifest, trigger: "MANUAL" } as const;
      const outcome = await (sbom?.start({ ...scan, actor }, context.store) ??
        deps.scans.start({ ...scan, operator: actor }, context.store));
      context.jobs.wake();
      return replyTo(outcome);
    },
  }),
  route({
    operation: "stopScanArtifact",
    method: "POST",
    path: `${artifactPath}/scan/stop`,
    access: { project: "scan:stop" },
    audit: "job",
    schema: { params: artifactParams, body: optionalBody },
    async handle(context, request, deps: ScanApiDeps) {
      const resolved = await resolve(context, request, deps, "stop");
      if (!resolved.ok) return resolved.error;
      const { manifest, sbom } = resolved.value;
      const by = requestActor(context, request.identity);
      if (sbom !== null)
        return replyTo(await sbom.stop({ ...manifest, actor: by.actor }, context.store));
      return replyTo(await stopScan(context.store, manifest, by));
    },
  }),
  route({
    operation: "getReportLog",
    method: "GET",
    path: `${artifactPath}/scan/:report/log`,
    access: { project: "scan:read" },
    schema: { params: logParams },
    async handle(context, request, { sbom }: ScanApiDeps) {
      const { report } = request.params;
      return read(context, async (reader) => {
        const source = await artifactAt(reader, request);
        if (!source.ok) return source.error;
        const log =
          (await readScanLog(reader, source.value, report)) ??
          (await sbom?.log(reader, source.value, report));
        return typeof log === "string"
          ? reply(200, log)
          : failed("not-found", `report ${report} not found`);
      });
    },
  }),
];

type ScanCall = ApiRequest<ArtifactParams, unknown, ApiScanType | null | undefined>;

/** Returns the artifact, and the SBOM generator if the request is for an SBOM. */
async function resolve(
  context: Context,
  request: ScanCall,
  { sbom }: ScanApiDeps,
  action: "create" | "stop",
): Promise<Result<{ manifest: ManifestOf; sbom: SbomScans | null }, ApiReply>> {
  const isSbom = request.body?.scan_type === "sbom";
  if (isSbom) {
    const project = projectIn(request);
    const repository = repositoryIn(project, request.params.repository) ?? undefined;
    const asked = { identity: request.identity, project: project.id, isName: false, repository };
    const allowed = await authorize(context, { project: `sbom:${action}` }, asked);
    if (!allowed.ok) return allowed;
    if (sbom === null) return err(failed("bad-request", "this registry does not generate SBOMs"));
  }
  const source = await read(context, (reader) => artifactAt(reader, request));
  if (!source.ok) return source;
  const { repository, digest } = source.value;
  return ok({ manifest: { repository, digest }, sbom: isSbom ? sbom : null });
}

const refusals = {
  "manifest-unknown": "not-found",
  "not-scannable": "bad-request",
  "scanner-unavailable": "precondition",
  "in-progress": "conflict",
  "no-scan": "bad-request",
} as const;

function replyTo(outcome: ScanOutcome): ApiReply {
  if (outcome.ok) return reply(202, null);
  const { error } = outcome;
  return "message" in error ? failed(refusals[error.code], error.message) : commitFailed(error);
}
