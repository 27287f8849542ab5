// The routes of scanner registrations (/api/v2.0/scanners) and of a project's scanner. Access
// credentials are never returned; they are stored encrypted and bound to their URL.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import { actorOf } from "../../auth/auth.ts";
import { commitFailed, failed, unauthorized } from "../../management/failure.ts";
import type { ApiReply, ApiRequest, Context, Route } from "../../management/route.ts";
import { projectIn, projectParams, read, reply } from "../../management/route.ts";
import {
  type ApiProjectScanner,
  type ApiScannerDefault,
  type ApiScannerRequest,
  arrayOf,
  projectScannerSchema,
  scannerDefaultSchema,
  scannerMetadataSchema,
  scannerRequestSchema,
  scannerSchema,
} from "../../schema/index.ts";
import { isEnforced } from "../../schema/system-policy.ts";
import { findReservedId } from "../imported-ids/ids.store.ts";
import { sealSecret } from "../keys/sealed-secrets.ts";
import { minimumsHint } from "../system-policy/minimums.ts";
import { readMinimums } from "../system-policy/policy.store.ts";
import { openTarget } from "./external-scanner.ts";
import {
  type AdapterTarget,
  builtIn,
  isBuiltIn,
  parseTarget,
  type Registration,
  type RegistrationFields,
} from "./registration.core.ts";
import {
  chooseScanner,
  deleteRegistration,
  findDefaultScanner,
  findProjectScanner,
  findRegistration,
  type ScannerChange,
  saveRegistration,
} from "./registrations.store.ts";
import {
  apiScanner,
  fetchMetadata,
  listScanners,
  metadataOf,
  replyTo,
  scannerListQuery,
  showScanner,
} from "./scanner-view.api.ts";

const base = "/api/v2.0/scanners";
const one = `${base}/:scanner`;
const ofProject = "/api/v2.0/projects/:project/scanner";

const params = {
  type: "object",
  required: ["scanner"],
  properties: { scanner: { type: "string", maxLength: 64 } },
} as const;
type Params = XStatic<typeof params>;

export const scannerRoutes: readonly Route[] = [
  {
    operation: "listScanners",
    method: "GET",
    path: base,
    access: { system: "scanner:list" },
    schema: { query: scannerListQuery, reply: arrayOf(scannerSchema) },
    handle: listScanners,
  },
  {
    operation: "createScanner",
    method: "POST",
    path: base,
    access: { system: "scanner:create" },
    schema: { body: scannerRequestSchema },
    handle: create,
  },
  {
    operation: "pingScanner",
    method: "POST",
    path: `${base}/ping`,
    access: { system: "scanner:read" },
    evenReadOnly: true,
    schema: { body: scannerRequestSchema },
    handle: ping,
  },
  {
    operation: "getScanner",
    method: "GET",
    path: one,
    access: { system: "scanner:read" },
    schema: { params, reply: scannerSchema },
    handle: get,
  },
  {
    operation: "updateScanner",
    method: "PUT",
    path: one,
    access: { system: "scanner:update" },
    schema: { params, body: scannerRequestSchema },
    handle: update,
  },
  {
    operation: "deleteScanner",
    method: "DELETE",
    path: one,
    access: { system: "scanner:delete" },
    schema: { params, reply: scannerSchema },
    handle: remove,
  },
  {
    operation: "setScannerAsDefault",
    method: "PATCH",
    path: one,
    access: { system: "scanner:update" },
    schema: { params, body: scannerDefaultSchema },
    handle: setDefault,
  },
  {
    operation: "getScannerMetadata",
    method: "GET",
    path: `${one}/metadata`,
    access: { system: "scanner:read" },
    schema: { params, reply: scannerMetadataSchema },
    handle: getMetadata,
  },
  {
    operation: "getScannerOfProject",
    method: "GET",
    path: ofProject,
    access: { project: "scanner:read", filtered: true },
    schema: { params: projectParams, reply: scannerSchema },
    handle: getOfProject,
  },
  {
    operation: "setScannerOfProject",
    method: "PUT",
    path: ofProject,
    access: { project: "scanner:create" },
    schema: { params: projectParams, body: projectScannerSchema },
    handle: setOfProject,
  },
  {
    operation: "listScannerCandidatesOfProject",
    method: "GET",
    path: `${ofProject}/candidates`,
    access: { project: "scanner:create" },
    schema: { params: projectParams, query: scannerListQuery, reply: arrayOf(scannerSchema) },
    handle: listScanners,
  },
];

type SettingsRequest<P = unknown> = ApiRequest<P, unknown, ApiScannerRequest>;

/** As in Harbor, a scanner is registered only if its adapter responds. */
async function create(context: Context, request: SettingsRequest): Promise<ApiReply> {
  const target = await healthyTarget(context, request.body);
  if (!target.ok) return target.error;
  const fields = await fieldsOf(context, request, target.value);
  if (!fields.ok) return fields.error;
  const scanner = { name: fields.value.name, actor: actorOf(request.identity) };
  const reserved = await read(context, (reader) => findReservedId(reader, "scanner", scanner));
  const uuid = reserved ?? context.env.random.uuid();
  const change = { ...changeOf(context, request, uuid), fields: fields.value };
  const created = { status: 201, headers: { Location: `${base}/${uuid}` }, body: null };
  return replyTo(await saveRegistration(context.store, "create", change), created);
}

async function ping(context: Context, { body }: SettingsRequest): Promise<ApiReply> {
  if (body.url === builtIn.url) return reply(200, null);
  const target = await healthyTarget(context, body);
  return target.ok ? reply(200, null) : target.error;
}

/** The adapter is not contacted, so that a scanner that is down can be disabled. */
async function update(context: Context, request: SettingsRequest<Params>): Promise<ApiReply> {
  const found = await findMutable(context, request.params);
  if (!found.ok) return found.error;
  const stored = await openTarget(context.store, found.value);
  const target = targetOf(request.body, stored);
  if (!target.ok) return target.error;
  const fields = await fieldsOf(context, request, target.value);
  if (!fields.ok) return fields.error;
  const change = { ...changeOf(context, request, found.value.uuid), fields: fields.value };
  return replyTo(await saveRegistration(context.store, "update", change));
}

async function get(context: Context, request: ApiRequest<Params>): Promise<ApiReply> {
  const found = await find(context, request.params);
  return found.ok ? showScanner(context, found.value) : found.error;
}

async function remove(context: Context, request: ApiRequest<Params>): Promise<ApiReply> {
  const found = await findMutable(context, request.params);
  if (!found.ok) return found.error;
  const deleted = reply(200, apiScanner(found.value, await read(context, findDefaultScanner)));
  const change = changeOf(context, request, found.value.uuid);
  return replyTo(await deleteRegistration(context.store, change), deleted);
}

/** As in Harbor, `is_default: false` changes nothing. */
async function setDefault(
  context: Context,
  request: ApiRequest<Params, unknown, ApiScannerDefault>,
): Promise<ApiReply> {
  if (request.body.is_default !== true) return reply(200, null);
  const change = changeOf(context, request, request.params.scanner);
  return replyTo(await chooseScanner(context.store, null, change));
}

async function getMetadata(context: Context, request: ApiRequest<Params>): Promise<ApiReply> {
  const found = await find(context, request.params);
  if (!found.ok) return found.error;
  const metadata = await metadataOf(context, found.value);
  return metadata.ok ? reply(200, metadata.value) : failed("unknown", metadata.error);
}

/** As in Harbor, this needs a login even in a public project. */
async function getOfProject(context: Context, request: ApiRequest): Promise<ApiReply> {
  if (request.identity.type === "anonymous") return unauthorized("unauthorized");
  const { name } = projectIn(request);
  return showScanner(context, await read(context, (reader) => findProjectScanner(reader, name)));
}

async function setOfProject(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiProjectScanner>,
): Promise<ApiReply> {
  const change = changeOf(context, request, request.body.uuid);
  if (isEnforced(await read(context, readMinimums), "prevent_vul")) {
    const { uuid, name } = await read(context, findDefaultScanner);
    const cause = `the system's minimums require the default scanner, ${name}; ${minimumsHint}`;
    if (uuid !== change.uuid) return failed("precondition", `cannot choose the scanner: ${cause}`);
  }
  return replyTo(await chooseScanner(context.store, projectIn(request).name, change));
}

async function find(
  context: Context,
  { scanner }: Params,
): Promise<Result<Registration, ApiReply>> {
  const found = await read(context, (reader) => findRegistration(reader, scanner));
  return found === null ? err(failed("not-found", `scanner ${scanner} not found`)) : ok(found);
}

async function findMutable(
  context: Context,
  path: Params,
): Promise<Result<Registration, ApiReply>> {
  const found = await find(context, path);
  if (!found.ok || !isBuiltIn(found.value)) return found;
  return err(failed("forbidden", "the built-in scanner cannot be updated or deleted"));
}

function targetOf(
  body: ApiScannerRequest,
  stored: AdapterTarget | null,
): Result<AdapterTarget, ApiReply> {
  if (body.name.trim() === "" || /\p{Cc}/u.test(body.name)) {
    return err(failed("bad-request", "name must not be empty or contain control characters"));
  }
  if (body.use_internal_addr === true) {
    const cause = "the registry has no separate internal address";
    return err(failed("bad-request", `use_internal_addr is not supported: ${cause}`));
  }
  const given = {
    url: body.url,
    auth: body.auth ?? "",
    credential: body.access_credential ?? "",
    skipCertVerify: body.skip_certVerify === true,
  };
  const target = parseTarget(given, stored);
  return target.ok ? target : err(failed("bad-request", target.error));
}

async function healthyTarget(
  context: Context,
  body: ApiScannerRequest,
): Promise<Result<AdapterTarget, ApiReply>> {
  const target = targetOf(body, null);
  if (!target.ok) return target;
  const metadata = await fetchMetadata(context, target.value);
  return metadata.ok ? target : err(failed("bad-request", metadata.error));
}

async function fieldsOf(
  context: Context,
  { body, headers }: SettingsRequest,
  { credential: secret, ...connection }: AdapterTarget,
): Promise<Result<RegistrationFields, ApiReply>> {
  const registryUrl = context.originOf(headers);
  if (!URL.canParse(registryUrl)) return err(failed("bad-request", "the Host header is invalid"));
  const sealed =
    secret === ""
      ? ok(null)
      : await sealSecret(context.env, context.store, { secret, address: connection.url });
  if (!sealed.ok) return err(commitFailed(sealed.error));
  return ok({
    ...connection,
    sentUrl: body.url.replace(/\/+$/, ""),
    name: body.name,
    description: body.description ?? "",
    sealedCredential: sealed.value,
    disabled: body.disabled === true,
    registryUrl,
  });
}

function changeOf(context: Context, { identity }: ApiRequest, uuid: string): ScannerChange {
  return { uuid, actor: actorOf(identity), nowMs: context.env.clock.now() };
}
