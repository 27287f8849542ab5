// Harbor's routes for preheat instances. Credentials are stored encrypted and never returned.

import { err, IoError, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  type Context,
  commitFailed,
  failed,
  projectParams,
  read,
  reply,
  requestActor,
  route,
  sealSecret,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiPreheatInstance,
  type ApiPreheatInstanceRequest,
  arrayOf,
  preheatInstanceRequestSchema,
  preheatInstanceSchema,
  preheatProviderSchema,
  preheatVendorSchema,
} from "../../base/index.ts";
import { type Connection, createExternalProvider } from "./external-provider.ts";
import {
  builtIn,
  type Instance,
  nameProblem,
  parseAuth,
  parseEndpoint,
  parseVendor,
  vendorNames,
  withStoredSecret,
} from "./instance.core.ts";
import { deleteInstance, saveInstance } from "./instances.ts";
import { isEnabled, openHeaders, openProvider, type PreheatDeps } from "./open-provider.ts";
import type { Provider } from "./provider.ts";
import { findInstance, listInstances } from "./records.store.ts";
import { listQuery, listReply, replyTo } from "./replies.api.ts";

const base = "/api/v2.0/p2p/preheat/instances";
const one = `${base}/:instance`;

const params = {
  type: "object",
  required: ["instance"],
  properties: { instance: { type: "string", maxLength: 255 } },
} as const;
type Params = XStatic<typeof params>;
type SettingsRequest<P = unknown> = ApiRequest<P, unknown, ApiPreheatInstanceRequest>;

const vendors = Object.entries(vendorNames).map(([id, name]) => ({ id, name }));

const audit: Audit = { resource: "preheat-instance", state: viaRoute("GetInstance") };

export const instanceRoutes = [
  route({
    operation: "ListProviders",
    method: "GET",
    path: "/api/v2.0/p2p/preheat/providers",
    access: { system: "preheat-instance:list" },
    schema: { reply: arrayOf(preheatVendorSchema) },
    handle: async () => reply<XStatic<typeof preheatVendorSchema>[]>(200, vendors),
  }),
  route({
    operation: "ListProvidersUnderProject",
    method: "GET",
    path: "/api/v2.0/projects/:project/preheat/providers",
    access: { project: "preheat-policy:list" },
    schema: { params: projectParams, reply: arrayOf(preheatProviderSchema) },
    async handle(context, _request, deps: PreheatDeps) {
      const providers = (await read(context, listInstances)).map((instance) => ({
        id: instance.id,
        provider: `${instance.vendor} ${instance.name}`,
        enabled: isEnabled(deps, instance),
        default: instance.isDefault,
      }));
      return reply(200, providers);
    },
  }),
  route({
    operation: "PingInstances",
    method: "POST",
    path: `${base}/ping`,
    access: { system: "preheat-instance:read" },
    audit: null,
    evenReadOnly: true,
    schema: { body: preheatInstanceRequestSchema },
    handle: ping,
  }),
  route({
    operation: "ListInstances",
    method: "GET",
    path: base,
    access: { system: "preheat-instance:list" },
    schema: { query: listQuery, reply: arrayOf(preheatInstanceSchema) },
    async handle(context, request, deps: PreheatDeps) {
      const items = (await read(context, listInstances)).map((each) => apiInstance(deps, each));
      return listReply(request, items, ["id", "name", "vendor", "endpoint", "enabled", "default"]);
    },
  }),
  route({
    operation: "CreateInstance",
    method: "POST",
    path: base,
    access: { system: "preheat-instance:create" },
    audit: "preheat-instance",
    schema: { body: preheatInstanceRequestSchema },
    handle: (context, request) => save(context, request, null),
  }),
  route({
    operation: "GetInstance",
    method: "GET",
    path: one,
    access: { system: "preheat-instance:read" },
    schema: { params, reply: preheatInstanceSchema },
    async handle(context, request, deps: PreheatDeps) {
      const found = await find(context, request.params);
      return found.ok ? reply(200, apiInstance(deps, found.value)) : found.error;
    },
  }),
  route({
    operation: "UpdateInstance",
    method: "PUT",
    path: one,
    access: { system: "preheat-instance:update" },
    audit,
    schema: { params, body: preheatInstanceRequestSchema },
    async handle(context, request) {
      const found = await findExternal(context, request.params);
      return found.ok ? save(context, request, found.value) : found.error;
    },
  }),
  route({
    operation: "DeleteInstance",
    method: "DELETE",
    path: one,
    access: { system: "preheat-instance:delete" },
    audit,
    schema: { params },
    async handle(context, request) {
      const found = await findExternal(context, request.params);
      if (!found.ok) return found.error;
      const by = requestActor(context, request.identity);
      return replyTo(await deleteInstance(context.store, found.value, by));
    },
  }),
];

function apiInstance(deps: PreheatDeps, instance: Instance): ApiPreheatInstance {
  const { id, name, description, vendor, insecure } = instance;
  const enabled = isEnabled(deps, instance);
  return {
    id,
    name,
    description,
    vendor,
    endpoint: instance.sentEndpoint ?? instance.endpoint,
    auth_mode: instance.authMode,
    status: id === builtIn.id && enabled ? "Healthy" : "Unknown",
    enabled,
    default: instance.isDefault,
    insecure,
    setup_timestamp: Math.floor(instance.createdMs / 1_000),
  };
}

async function find(context: Context, { instance }: Params): Promise<Result<Instance, ApiReply>> {
  const found = (await read(context, listInstances)).find(({ name }) => name === instance);
  return found ? ok(found) : err(failed("not-found", `preheat instance ${instance} not found`));
}

async function findExternal(context: Context, path: Params): Promise<Result<Instance, ApiReply>> {
  if (path.instance !== builtIn.name) return await find(context, path);
  return err(failed("forbidden", "the built-in preheat instance cannot be updated or deleted"));
}

/** As in Harbor, the provider is not contacted, and an absent flag is false. */
async function save(context: Context, request: SettingsRequest, before: Instance | null) {
  const { body } = request;
  const name = body.name || (before?.name ?? "");
  const problem = nameProblem(name);
  if (problem !== null) return failed("bad-request", problem);
  const connection = await connectionOf(context, request, before);
  if (!connection.ok) return failed("bad-request", connection.error);
  const { headers, ...settings } = connection.value;
  const secret = { secret: JSON.stringify(headers), address: settings.endpoint };
  const sealed =
    settings.authMode === "NONE" ? ok(null) : await sealSecret(context.env, context.store, secret);
  if (!sealed.ok) return commitFailed(sealed.error);
  const fields = {
    ...settings,
    sentEndpoint: body.endpoint || before?.sentEndpoint,
    name,
    description: body.description ?? "",
    sealedHeaders: sealed.value,
    enabled: body.enabled === true,
    isDefault: body.default === true,
  };
  const by = requestActor(context, request.identity);
  const saved = await saveInstance(context.store, { id: before?.id ?? null, fields }, by);
  return replyTo(saved, before === null ? `${base}/${name}` : undefined);
}

/** The stored credential is never kept for another endpoint, where the caller could read it. */
async function connectionOf(
  context: Context,
  { body, headers: requestHeaders }: SettingsRequest,
  before: Instance | null,
): Promise<Result<Connection & { readonly authMode: string }, string>> {
  const vendor = parseVendor(body.vendor || (before?.vendor ?? ""));
  if (!vendor.ok) return vendor;
  const endpoint = parseEndpoint(body.endpoint || (before?.endpoint ?? ""));
  if (!endpoint.ok) return endpoint;
  const registryUrl = context.originOf(requestHeaders);
  if (!URL.canParse(registryUrl)) return err("the Host header is invalid");
  const authMode = (body.auth_mode || (before?.authMode ?? "NONE")).toUpperCase();
  const info = (body.auth_info ?? {}) as Record<string, string>;
  const isKept = before?.authMode === authMode && authMode !== "NONE" && !Object.keys(info).length;
  if (isKept && before.endpoint !== endpoint.value) {
    return err("auth_info is required if the endpoint changes");
  }
  const mayKeep = before?.authMode === authMode && before.endpoint === endpoint.value;
  const stored = mayKeep ? await openHeaders(context.store, before) : null;
  const given = stored === null ? info : withStoredSecret(authMode, info, stored);
  const headers = isKept && stored !== null ? ok(stored) : parseAuth(authMode, given);
  if (!headers.ok) return headers;
  const target = { vendor: vendor.value, endpoint: endpoint.value, headers: headers.value };
  return ok({ ...target, authMode, insecure: body.insecure === true, registryUrl });
}

/** Tests the stored instance with the given id, or else the given settings. */
async function ping(context: Context, request: SettingsRequest, deps: PreheatDeps) {
  const id = request.body.id ?? 0;
  let provider: Provider;
  if (id > 0) {
    const instance = await read(context, (reader) => findInstance(reader, id));
    if (instance === null) return failed("not-found", `preheat instance ${id} not found`);
    const opened = await openProvider(deps, instance);
    if (!opened.ok) return failed("bad-request", opened.error);
    provider = opened.value.provider;
  } else {
    const connection = await connectionOf(context, request, null);
    if (!connection.ok) return failed("bad-request", connection.error);
    provider = createExternalProvider(context.env, connection.value);
  }
  try {
    await provider.ping(new AbortController().signal);
    return reply(200, null);
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    return failed("bad-request", `the preheat instance is unhealthy: ${error.message}`);
  }
}
