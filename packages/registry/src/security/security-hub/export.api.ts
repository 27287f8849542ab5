// Harbor's CSV export of a project's vulnerabilities. Only the requester can see an export, and only
// while it has the permission in all the repositories that the export could cover.

import { Readable } from "node:stream";
import { assert, err, ok, type Result } from "@sampan/env";
import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  authorize,
  type Context,
  commitFailed,
  failed,
  type Identity,
  read,
  reply,
  route,
  subjectIn,
} from "../../access/index.ts";
import {
  type ApiScanExport,
  addExecution,
  coversLimit,
  type Execution,
  emitJobEvent,
  findProjectById,
  isFinal,
  isoTime,
  jobExecutions,
  limitOf,
  lineUpForJobNumbers,
  listExecutions,
  pathParams,
  patternProblem,
  repositoriesFor,
  runTransaction,
  scanExportDataType,
  scanExportJobSchema,
  scanExportListSchema,
  scanExportRequestSchema,
  scanExportSchema,
  type Vendor,
} from "../../base/index.ts";
import { findRuleProblem } from "../../content/index.ts";
import { type ExportParameters, type ExportResult, scanDataExport } from "./export.job.ts";
import { exportRecords, isExpired, readChunks } from "./export-files.store.ts";
import { exportPattern } from "./export-filter.core.ts";

/** How many exports of one requester may be pending or running. */
const unfinishedMax = 3;
/** Robots are numbered separately from users, so their histories need their own vendor type. */
const robotVendorType = `${scanDataExport}_ROBOT`;

const executionParams = pathParams({
  execution: { type: "integer", minimum: 0, maximum: Number.MAX_SAFE_INTEGER },
});
type ExecutionParams = XStatic<typeof executionParams>;

const downloadQuery = {
  type: "object",
  properties: { format: { type: "string", maxLength: 32 } },
} as const;

export const exportRoutes = [
  route({
    operation: "exportScanData",
    method: "POST",
    path: "/api/v2.0/export/cve",
    access: "user",
    audit: "job",
    schema: { body: scanExportRequestSchema, reply: scanExportJobSchema },
    async handle(context, { identity, body, headers }) {
      const [projectId, ...others] = body.projects ?? [];
      if (projectId === undefined || others.length > 0) {
        return failed("bad-request", "projects must hold exactly one project id");
      }
      const asked = { identity, project: projectId, isName: false };
      const allowed = await authorize(
        context,
        { project: "export-cve:create", filtered: true },
        asked,
      );
      if (!allowed.ok) return allowed.error;
      if (headers["x-scan-data-type"] !== scanExportDataType) {
        return failed("bad-request", `the X-Scan-Data-Type header must be "${scanExportDataType}"`);
      }
      const { vendor, name } = requesterOf(identity);
      const limit = allowed.value && limitOf(allowed.value.repositories);
      const parameters: ExportParameters = {
        owner: `${vendor.type}/${vendor.id}`,
        projectId,
        labels: body.labels ?? [],
        repositories: body.repositories ?? "",
        tags: body.tags ?? "",
        cveIds: body.cveIds ?? "",
        ...(limit && { limit }),
      };
      const problem = await read(context, (reader) => findFilterProblem(reader, parameters));
      if (problem !== null) return failed("bad-request", problem);

      const nowMs = context.env.clock.now();
      const started = await runTransaction(context.store, async (transaction, attempt) => {
        await lineUpForJobNumbers(transaction, attempt);
        const earlier = await listExecutions(transaction, vendor);
        const own = earlier.find(({ birthTs }) => attempt.isOurs(BigInt(birthTs)));
        if (own !== undefined) return ok(own);
        if (earlier.filter(({ status }) => !isFinal(status)).length >= unfinishedMax) {
          return err({ code: "too-many" as const });
        }
        const event = { resource: "job", operation: "create", name: scanDataExport } as const;
        emitJobEvent(transaction, { actor: name, nowMs }, event);
        return ok(
          await addExecution(transaction, {
            vendor,
            trigger: "MANUAL",
            attributes: {
              project_id: projectId,
              job_name: body.job_name ?? "",
              ...(limit && { limit }),
            },
            tasks: [{ kind: scanDataExport, parameters }],
            nowMs,
          }),
        );
      });
      if (!started.ok) {
        if (started.error.code !== "too-many") return commitFailed(started.error);
        return failed(
          "conflict",
          `you have ${unfinishedMax} unfinished exports; wait for one to end`,
        );
      }
      context.jobs.wake();
      return reply(200, { id: started.value.id });
    },
  }),
  route({
    operation: "getScanDataExportExecutionList",
    method: "GET",
    path: "/api/v2.0/export/cve/executions",
    access: "user",
    schema: { reply: scanExportListSchema },
    handle: (context, { identity }) =>
      read(context, async (reader) => {
        const items: ApiScanExport[] = [];
        for (const execution of await listExecutions(reader, requesterOf(identity).vendor)) {
          if (!(await mayRead(reader, identity, execution))) continue;
          items.push(await apiExport(context, reader, identity, execution));
        }
        return reply(200, { items });
      }),
  }),
  route({
    operation: "getScanDataExportExecution",
    method: "GET",
    path: "/api/v2.0/export/cve/execution/:execution",
    access: "user",
    schema: { params: executionParams, reply: scanExportSchema },
    handle: (context, { identity, params }) =>
      read(context, async (reader) => {
        const found = await findOwn(reader, identity, params.execution);
        if (!found.ok) return found.error;
        return reply(200, await apiExport(context, reader, identity, found.value));
      }),
  }),
  route({
    operation: "downloadScanData",
    method: "GET",
    path: "/api/v2.0/export/cve/download/:execution",
    access: "user",
    schema: { params: executionParams, query: downloadQuery },
    handle: download,
  }),
];

async function findFilterProblem(
  reader: Snapshot,
  given: ExportParameters,
): Promise<string | null> {
  const project = await findProjectById(reader, given.projectId);
  if (project === null) return "the project was deleted";
  const selectors = (text: string) => [{ pattern: exportPattern(text), excludes: false }];
  const rule = { repositories: selectors(given.repositories), tags: selectors(given.tags) };
  // The full check consults all names in the project, so its result could reveal one.
  const problem =
    given.limit === undefined
      ? await findRuleProblem(reader, project.name, rule)
      : (patternProblem(exportPattern(given.repositories), {
          kind: "repository",
          project: project.name,
        }) ?? patternProblem(exportPattern(given.tags), { kind: "tag" }));
  return problem ?? patternProblem(exportPattern(given.cveIds), { kind: "vulnerability" });
}

async function download(
  context: Context,
  { identity, params, query }: ApiRequest<ExecutionParams, XStatic<typeof downloadQuery>>,
): Promise<ApiReply> {
  if ((query.format ?? "csv").toLowerCase() !== "csv") {
    return failed("bad-request", "the only export format is CSV");
  }
  return read(context, async (reader) => {
    const found = await findOwn(reader, identity, params.execution);
    if (!found.ok) return found.error;
    const { id, status } = found.value;
    const result = await storedResult(context, reader, found.value);
    if (result === null) {
      const cause = status === "Success" ? "it has expired" : `its status is ${status}`;
      return failed("not-found", `export ${id} has no file: ${cause}`);
    }
    const chunks = readChunks(context.store, result.file, result.chunks);
    return {
      status: 200,
      headers: {
        "Content-Type": "text/csv",
        "Content-Length": String(result.bytes),
        "Content-Disposition": `attachment; filename="scandata_export_${id}.csv"`,
      },
      body: Readable.from(chunks, { objectMode: false }),
    };
  });
}

function requesterOf(identity: Identity): { readonly vendor: Vendor; readonly name: string } {
  assert(identity.type === "user" || identity.type === "robot", "the routes require a login");
  const type = identity.type === "user" ? scanDataExport : robotVendorType;
  return { vendor: { type, id: identity.id }, name: identity.name };
}

async function findOwn(
  reader: Reader,
  identity: Identity,
  id: number,
): Promise<Result<Execution, ApiReply>> {
  const execution = await jobExecutions.get(reader, id);
  if (execution === null || ![scanDataExport, robotVendorType].includes(execution.vendor.type)) {
    return err(failed("not-found", `export ${id} not found`));
  }
  const { vendor } = requesterOf(identity);
  if (execution.vendor.type !== vendor.type || execution.vendor.id !== vendor.id) {
    return err(failed("forbidden", `export ${id} belongs to another account`));
  }
  if (await mayRead(reader, identity, execution)) return ok(execution);
  return err(
    failed("forbidden", `you lack the permission export-cve:read in the project of export ${id}`),
  );
}

async function mayRead(reader: Reader, identity: Identity, execution: Execution): Promise<boolean> {
  const project = await findProjectById(reader, Number(execution.attributes["project_id"]));
  const subject = await subjectIn(reader, identity, project?.name ?? null);
  const limit = execution.attributes["limit"] as ExportParameters["limit"];
  return coversLimit(repositoriesFor(subject, project, "export-cve:read"), limit);
}

/** Returns null if the export has not succeeded or its file has expired. */
async function storedResult(
  { env }: Context,
  reader: Reader,
  execution: Execution,
): Promise<ExportResult | null> {
  if (execution.status !== "Success") return null;
  const result = execution.attributes as ExportResult;
  const file = await exportRecords.get(reader, result.file);
  return file === null || isExpired(file, env.clock.now()) ? null : result;
}

async function apiExport(
  context: Context,
  reader: Reader,
  identity: Identity,
  execution: Execution,
): Promise<ApiScanExport> {
  const isEmpty = execution.status === "Success" && execution.attributes["rows"] === 0;
  return {
    id: execution.id,
    user_id: execution.vendor.id,
    user_name: requesterOf(identity).name,
    // Harbor's executions have no pending state, and its clients poll while the status is Running.
    status: execution.status === "Pending" ? "Running" : execution.status,
    status_text: isEmpty ? "No vulnerabilities found or matched" : execution.message,
    trigger: execution.trigger,
    start_time: isoTime(execution.startMs),
    ...(execution.endMs === null ? {} : { end_time: isoTime(execution.endMs) }),
    file_present: (await storedResult(context, reader, execution)) !== null,
  };
}
