// The routes of scanner registrations (/api/v2.0/scanners) and of a project's scanner. Access
// credentials are never returned; they are stored encrypted and bound to their URL.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  actorOf,
  type Context,
  commitFailed,
  failed,
  projectIn,
  projectParams,
  type ReadState,
  read,
  reply,
  route,
  sealSecret,
  unauthorized,
} from "../../access/index.ts";
import {
  type ApiScanner,
  type ApiScannerRequest,
  arrayOf,
  findReservedId,
  isEnforced,
  minimumsHint,
  projectScannerSchema,
  readMinimums,
  scannerDefaultSchema,
  scannerMetadataSchema,
  scannerRequestSchema,
  scannerSchema,
} from "../../base/index.ts";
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
  clearScannerChoice,
  deleteRegistration,
  findDefaultScanner,
  findProjectScanner,
  findRegistration,
  findShownDefault,
  type ScannerChange,
  saveRegistration,
  scannerChoices,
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

/** The GET route would also contact the scanner. */
const state: ReadState = async (reader, { request }) => {
  const scanner = await findRegistration(reader, (request.params as Params).scanner);
  return scanner && apiScanner(scanner, await findShownDefault(reader));
};
const audit: Audit = { resource: "scanner", state };

export const scannerRoutes = [
  route({
    operation: "listScanners",
    method: "GET",
    path: base,
    access: { system: "scanner:list" },
    schema: { query: scannerListQuery, reply: arrayOf(scannerSchema) },
    handle: listScanners,
  }),
  route({
    operation: "createScanner",
    method: "POST",
    path: base,
    access: { system: "scanner:create" },
    audit: "scanner",
    schema: { body: scannerRequestSchema },
    /** As in Harbor, a scanner is registered only if its adapter responds. */
    async handle(context, request) {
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
    },
  }),
  route({
    operation: "pingScanner",
    method: "POST",
    path: `${base}/ping`,
    access: { system: "scanner:read" },
    audit: null,
    evenReadOnly: true,
    schema: { body: scannerRequestSchema },
    async handle(context, { body }) {
      if (body.url === builtIn.url) return reply(200, null);
      const target = await healthyTarget(context, body);
      return target.ok ? reply(200, null) : target.error;
    },
  }),
  route({
    operation: "getScanner",
    method: "GET",
    path: one,
    access: { system: "scanner:read" },
    etag: { state },
    schema: { params, reply: scannerSchema },
    async handle(context, request) {
      const found = await find(context, request.params);
      return found.ok ? showScanner(context, found.value) : found.error;
    },
  }),
  route({
    operation: "updateScanner",
    method: "PUT",
    path: one,
    access: { system: "scanner:update" },
    audit,
    schema: { params, body: scannerRequestSchema },
    /** The adapter is not contacted, so that a scanner that is down can be disabled. */
    async handle(context, request) {
      const found = await findMutable(context, request.params);
      if (!found.ok) return found.error;
      const stored = await openTarget(context.store, found.value);
      const target = targetOf(request.body, stored);
      if (!target.ok) return target.error;
      const fields = await fieldsOf(context, request, target.value);
      if (!fields.ok) return fields.error;
      const change = { ...changeOf(context, request, found.value.uuid), fields: fields.value };
      return replyTo(await saveRegistration(context.store, "update", change));
    },
  }),
  route({
    operation: "deleteScanner",
    method: "DELETE",
    path: one,
    access: { system: "scanner:delete" },
    audit,
    schema: { params, reply: scannerSchema },
    async handle(context, request) {
      const found = await findMutable(context, request.params);
      if (!found.ok) return found.error;
      const deleted = reply<ApiScanner>(
        200,
        apiScanner(found.value, await read(context, findShownDefault)),
      );
      const change = changeOf(context, request, found.value.uuid);
      return replyTo(await deleteRegistration(context.store, change), deleted);
    },
  }),
  route({
    operation: "setScannerAsDefault",
    method: "PATCH",
    path: one,
    access: { system: "scanner:update" },
    audit,
    schema: { params, body: scannerDefaultSchema },
    /** As in Harbor, `is_default: false` changes nothing. */
    async handle(context, request) {
      if (request.body.is_default !== true) return reply(200, null);
      const change = changeOf(context, request, request.params.scanner);
      return replyTo(await chooseScanner(context.store, null, change));
    },
  }),
  route({
    operation: "getScannerMetadata",
    method: "GET",
    path: `${one}/metadata`,
    access: { system: "scanner:read" },
    schema: { params, reply: scannerMetadataSchema },
    async handle(context, request) {
      const found = await find(context, request.params);
      if (!found.ok) return found.error;
      if (found.value.url === "") {
        const message =
          "the scanner's record was damaged and has no url; update or delete the scanner";
        return failed("not-found", message);
      }
      const metadata = await metadataOf(context, found.value);
      return metadata.ok ? reply(200, metadata.value) : failed("unknown", metadata.error);
    },
  }),
  route({
    operation: "getScannerOfProject",
    method: "GET",
    path: ofProject,
    access: { project: "scanner:read", filtered: true },
    etag: {
      fields: ["uuid"],
      state: (reader, { request }) => findProjectScanner(reader, projectIn(request).name),
    },
    schema: { params: projectParams, reply: scannerSchema },
    /** As in Harbor, this needs a login even in a public project. */
    async handle(context, request) {
      if (request.identity.type === "anonymous") return unauthorized("unauthorized");
      const { name } = projectIn(request);
      const [scanner, choice] = await read(context, (reader) =>
        Promise.all([findProjectScanner(reader, name), scannerChoices.readable.get(reader, name)]),
      );
      return showScanner(context, scanner, { sampan_chosen: choice?.uuid === scanner.uuid });
    },
  }),
  route({
    operation: "setScannerOfProject",
    method: "PUT",
    path: ofProject,
    access: { project: "scanner:create" },
    audit: {
      resource: "scanner",
      async state(reader, { request }) {
        return { name: (await findProjectScanner(reader, projectIn(request).name)).name };
      },
    },
    schema: { params: projectParams, body: projectScannerSchema },
    async handle(context, request) {
      const change = changeOf(context, request, request.body.uuid);
      if (change.uuid === "")
        return replyTo(await clearScannerChoice(context.store, projectIn(request).name, change));
      if (isEnforced(await read(context, readMinimums), "prevent_vul")) {
        const { uuid, name } = await read(context, findDefaultScanner);
        const cause = `the system's minimums require the default scanner, ${name}; ${minimumsHint}`;
        if (uuid !== change.uuid)
          return failed("precondition", `cannot choose the scanner: ${cause}`);
      }
      return replyTo(await chooseScanner(context.store, projectIn(request).name, change));
    },
  }),
  route({
    operation: "listScannerCandidatesOfProject",
    method: "GET",
    path: `${ofProject}/candidates`,
    access: { project: "scanner:create" },
    schema: { params: projectParams, query: scannerListQuery, reply: arrayOf(scannerSchema) },
    handle: listScanners,
  }),
];

type SettingsRequest<P = unknown> = ApiRequest<P, unknown, ApiScannerRequest>;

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
