// The routes of the signers and the withdrawn formats, of a project and of the system.
//
// Changing a project's signers needs the same permission as turning its pull gate off. Listing
// them needs the permission to list members, which a public project does not give to everyone.

import { createPublicKey, hash } from "node:crypto";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  actorOf,
  type Context,
  commitFailed,
  failed,
  type ListReply,
  type PageQuery,
  pagedReply,
  pageOf,
  pageQuery,
  projectIn,
  projectParams,
  read,
  reply,
  route,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiSigner,
  type ApiSignerRequest,
  type ApiWithdrawnTrust,
  arrayOf,
  type CommitFailure,
  isoTime,
  minimumsHint,
  pathParams,
  signerRequestSchema,
  signerSchema,
  withdrawnTrustSchema,
} from "../../base/index.ts";
import type { SignerChange, SignerFailure, SignerRecord } from "./signers.store.ts";
import {
  addSigner,
  listSigners,
  listWithdrawn,
  readEffectiveSigners,
  readOverruled,
  removeSigner,
  setWithdrawn,
  signersBytesMax,
  signersMax,
} from "./signers.store.ts";
import { parseSignerRequest, signerRequestOf } from "./signers-request.api.ts";

const projectPath = "/api/v2.0/projects/:project/signers";
const systemPath = "/api/v2.0/system/signers";

const signerParams = pathParams({ signer: { type: "string" } });

const projectSignerParams = {
  type: "object",
  required: ["project", "signer"],
  properties: { ...projectParams.properties, ...signerParams.properties },
} as const;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { ...pageQuery, with_trusted_root: { type: "boolean" } },
} as const;

type ListRequest = ApiRequest<unknown, PageQuery & { readonly with_trusted_root?: boolean }>;
type AddRequest = ApiRequest<unknown, unknown, ApiSignerRequest>;
type RemoveRequest = ApiRequest<XStatic<typeof signerParams>>;
type WithdrawRequest = ApiRequest<unknown, unknown, ApiWithdrawnTrust>;
type Project = SignerChange["project"];

const projectAudit: Audit = {
  resource: "trusted-signer",
  state: viaRoute("sampanListProjectSigners"),
};
const systemAudit: Audit = {
  resource: "trusted-signer",
  state: viaRoute("sampanListSystemSigners"),
};

export const signerRoutes = [
  route({
    operation: "sampanListProjectSigners",
    method: "GET",
    path: projectPath,
    access: { project: "member:list" },
    schema: { params: projectParams, query: listQuery, reply: arrayOf(signerSchema) },
    handle: (context, request) => list(context, request, projectIn(request)),
  }),
  route({
    operation: "sampanAddProjectSigner",
    method: "POST",
    path: projectPath,
    access: { project: "project:update" },
    audit: projectAudit,
    schema: { params: projectParams, body: signerRequestSchema, reply: signerSchema },
    handle: (context, request) => add(context, request, projectIn(request)),
  }),
  route({
    operation: "sampanRemoveProjectSigner",
    method: "DELETE",
    path: `${projectPath}/:signer`,
    access: { project: "project:update" },
    audit: projectAudit,
    schema: { params: projectSignerParams },
    handle: (context, request) => remove(context, request, projectIn(request)),
  }),
  route({
    operation: "sampanListSystemSigners",
    method: "GET",
    path: systemPath,
    access: { system: "configuration:read" },
    schema: { query: listQuery, reply: arrayOf(signerSchema) },
    handle: (context, request) => list(context, request, null),
  }),
  route({
    operation: "sampanAddSystemSigner",
    method: "POST",
    path: systemPath,
    access: { system: "configuration:update" },
    audit: systemAudit,
    schema: { body: signerRequestSchema, reply: signerSchema },
    handle: (context, request) => add(context, request, null),
  }),
  route({
    operation: "sampanRemoveSystemSigner",
    method: "DELETE",
    path: `${systemPath}/:signer`,
    access: { system: "configuration:update" },
    audit: systemAudit,
    schema: { params: signerParams },
    handle: (context, request) => remove(context, request, null),
  }),
  route({
    operation: "sampanGetProjectWithdrawnTrust",
    method: "GET",
    path: "/api/v2.0/projects/:project/withdrawn-trust",
    access: { project: "member:list" },
    schema: { params: projectParams, reply: withdrawnTrustSchema },
    handle: (context, request) => getWithdrawn(context, projectIn(request)),
  }),
  route({
    operation: "sampanSetProjectWithdrawnTrust",
    method: "PUT",
    path: "/api/v2.0/projects/:project/withdrawn-trust",
    access: { project: "project:update" },
    audit: { resource: "trusted-signer", state: viaRoute("sampanGetProjectWithdrawnTrust") },
    schema: { params: projectParams, body: withdrawnTrustSchema },
    handle: (context, request) => putWithdrawn(context, request, projectIn(request)),
  }),
  route({
    operation: "sampanGetSystemWithdrawnTrust",
    method: "GET",
    path: "/api/v2.0/system/withdrawn-trust",
    access: { system: "configuration:read" },
    schema: { reply: withdrawnTrustSchema },
    handle: (context) => getWithdrawn(context, null),
  }),
  route({
    operation: "sampanSetSystemWithdrawnTrust",
    method: "PUT",
    path: "/api/v2.0/system/withdrawn-trust",
    access: { system: "configuration:update" },
    audit: { resource: "trusted-signer", state: viaRoute("sampanGetSystemWithdrawnTrust") },
    schema: { body: withdrawnTrustSchema },
    handle: (context, request) => putWithdrawn(context, request, null),
  }),
];

/** A project's list ends with the system's signers, because the project trusts them too. */
async function list(
  context: Context,
  request: ListRequest,
  project: Project,
): Promise<ListReply<ApiSigner>> {
  const { own, system } = await read(context, async (reader) => ({
    own: project === null ? [] : await listSigners(reader, project.id),
    system: await listSigners(reader, null),
  }));
  const all = [...own, ...system];
  const body = pageOf(all, request.query).map((record) =>
    apiSigner(record, own.includes(record) ? "project" : "system", request.query.with_trusted_root),
  );
  return pagedReply(request.url, request.query, { total: all.length, body });
}

async function add(
  context: Context,
  request: AddRequest,
  project: Project,
): Promise<ApiReply<ApiSigner>> {
  const signer = await parseSignerRequest(request.body);
  if (!signer.ok) return failed("bad-request", signer.error);
  if (project !== null && (await read(context, readOverruled))(signer.value)) {
    const cause = `the system's minimums accept only the system's signers; ${minimumsHint}`;
    return failed("precondition", `cannot add signer ${signer.value.name}: ${cause}`);
  }
  const added = await addSigner(context.store, changeOf(context, request, project), signer.value);
  if (!added.ok) return signerFailed(added.error, signer.value.name, project);
  return reply(200, apiSigner(added.value, project === null ? "system" : "project"));
}

async function remove(
  context: Context,
  request: RemoveRequest,
  project: Project,
): Promise<ApiReply> {
  const name = request.params.signer;
  const removed = await removeSigner(context.store, changeOf(context, request, project), name);
  return removed.ok ? reply(200, null) : signerFailed(removed.error, name, project);
}

function getWithdrawn(context: Context, project: Project): Promise<ApiReply<ApiWithdrawnTrust>> {
  return read(context, async (reader) => {
    const formats = await listWithdrawn(reader, project?.id ?? null);
    const acceptsAny =
      project === null
        ? formats.length === 0 && (await listSigners(reader, null)).length === 0
        : (await readEffectiveSigners(reader, project.id)).acceptsAny;
    return reply(200, { formats: [...formats], accepts_any_signature: acceptsAny });
  });
}

async function putWithdrawn(
  context: Context,
  request: WithdrawRequest,
  project: Project,
): Promise<ApiReply> {
  const saved = await setWithdrawn(
    context.store,
    changeOf(context, request, project),
    request.body.formats,
  );
  return saved.ok ? reply(200, null) : signerFailed(saved.error, "", project);
}

function changeOf({ env }: Context, request: ApiRequest, project: Project): SignerChange {
  return { project, actor: actorOf(request.identity), nowMs: env.clock.now() };
}

function apiSigner(record: SignerRecord, scope: ApiSigner["scope"], withRoot = false): ApiSigner {
  const { trusted_root, ...fields } = signerRequestOf(record.signer);
  return {
    ...fields,
    scope,
    ...(withRoot && trusted_root !== undefined ? { trusted_root } : {}),
    ...(fields.public_key === undefined ? {} : { fingerprint: fingerprintOf(fields.public_key) }),
    creator: record.creator,
    creation_time: isoTime(record.createdMs),
  };
}

function fingerprintOf(publicKey: string): string {
  const der = createPublicKey(publicKey).export({ type: "spki", format: "der" });
  return `sha256:${hash("sha256", der, "hex")}`;
}

function signerFailed(
  failure: SignerFailure | CommitFailure,
  name: string,
  project: Project,
): ApiReply {
  const owner = project === null ? "the system" : `project ${project.name}`;
  switch (failure.code) {
    case "project-unknown":
      return failed("not-found", "the project was deleted");
    case "signer-unknown":
      return failed("not-found", `${owner} has no signer named ${name}`);
    case "signer-exists":
      return failed("conflict", `${owner} already has a signer named ${name}`);
    case "limit-exceeded":
      return failed(
        "bad-request",
        `${owner} can have at most ${signersMax} signers with ${signersBytesMax / 1024 / 1024} ` +
          "MiB of keys, certificates and trusted roots; remove a signer first",
      );
    case "contended":
    case "undetermined":
      return commitFailed(failure);
  }
}
