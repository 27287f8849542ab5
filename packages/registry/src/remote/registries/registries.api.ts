// The routes of remote registries (/api/v2.0/registries) and of their supported types. Passwords
// are never returned; they are stored encrypted and bound to their URL (sealed-secrets.ts).
//
// A ping makes this server send requests to any address that it can reach (server-side request
// forgery), so only administrators and robots with a `registry` permission may ping. They learn
// whether the address responds, but not the content of the response.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type Audit,
  type Context,
  changeBy,
  commitFailed,
  comparatorOf,
  containsIgnoringCase,
  type Filtered,
  failed,
  matches,
  pagedReply,
  pageOf,
  pageQuery,
  parseFilter,
  read,
  reply,
  route,
  viaRoute,
  withWarnings,
} from "../../access/index.ts";
import {
  type ApiRegistry,
  type ApiRegistryChange,
  arrayOf,
  type CommitFailure,
  isoTime,
  pathParams,
  registryChangeSchema,
  registryInfoSchema,
  registryPingSchema,
  registryProvidersSchema,
  registryRequestSchema,
  registrySchema,
} from "../../base/index.ts";
import { listLabels } from "../../content/index.ts";
import { pingRemote } from "./ping.ts";
import { loginBackoffOf } from "./refused-logins.ts";
import {
  changeDraft,
  checkTarget,
  nameFault,
  newDraft,
  type RegistryDraft,
  secretMask,
} from "./registry-draft.api.ts";
import { infoOf, listRemoteLabels, localInfoOf, providerPatterns } from "./registry-info.api.ts";
import { registryTypes } from "./registry-type.core.ts";
import {
  changeRemoteRegistry,
  createRemoteRegistry,
  deleteRemoteRegistry,
  findRemoteRegistry,
  listRemoteRegistries,
  noteRemoteHealth,
  type PingedFields,
  type RegistryUse,
  type RemoteRegistry,
  type RemoteRegistryFailure,
} from "./remote-registries.store.ts";
import { sealTarget, secretsOf, targetOf } from "./target.ts";

const base = "/api/v2.0/registries";
const one = `${base}/:registry`;

const registryParams = pathParams({ registry: { type: "integer" } });

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { ...pageQuery, name: { type: "string", maxLength: 255 } },
} as const;

interface RegistryRouteDeps {
  readonly uses: readonly RegistryUse[];
}

const audit: Audit = { resource: "registry", state: viaRoute("getRegistry") };

export const registryRoutes = [
  route({
    operation: "listRegistries",
    method: "GET",
    path: base,
    access: { system: "registry:list" },
    schema: { query: listQuery, reply: arrayOf(registrySchema) },
    async handle(context, request) {
      const { query } = request;
      const filter = parseFilter(query.q, filterFields);
      if (!filter.ok) return failed("bad-request", filter.error);
      const registries = await read(context, listRemoteRegistries);
      const found = registries
        .filter(({ name }) => containsIgnoringCase(name, query.name ?? ""))
        .filter((registry) => matches(filter.value, filteredOf(registry)));
      found.sort(comparatorOf(query.sort, sortFields, "id"));
      const body = pageOf(found, query).map(apiRegistry);
      return pagedReply(request.url, query, { total: found.length, body });
    },
  }),
  route({
    operation: "createRegistry",
    method: "POST",
    path: base,
    access: { system: "registry:create" },
    audit: "registry",
    schema: { body: registryRequestSchema },
    async handle(context, request) {
      const { credential, type, ...rest } = request.body;
      const { type: credential_type, access_key, access_secret } = credential ?? {};
      const said = { ...rest, credential_type, access_key, access_secret };
      const prepared = await prepare(
        context,
        changeDraft(newDraft(type ?? ""), said),
        request.body,
      );
      if (!prepared.ok) return prepared.error;
      const { fields, warnings } = prepared.value;
      const made = await createRemoteRegistry(context.store, {
        fields,
        ...changeBy(context, request),
      });
      if (!made.ok) return registryFailed(made.error, fields.name);
      const headers = { Location: `${base}/${made.value.id}` };
      return withWarnings({ status: 201, headers, body: null }, warnings, "saved");
    },
  }),
  route({
    operation: "pingRegistry",
    method: "POST",
    path: `${base}/ping`,
    access: { system: "registry:read" },
    audit: null,
    evenReadOnly: true,
    schema: { body: registryPingSchema },
    /**
     * A stored registry is pinged at its stored URL, with the request's credentials or else its own.
     * With its own, the result becomes its status.
     */
    async handle(context, request) {
      const { id = null, type, ...said } = request.body;
      if (id === null) return await pingDraft(context, changeDraft(newDraft(type ?? ""), said));
      const found = await findDraft(context, id);
      if (!found.ok) return found.error;
      const { credential_type, access_key, access_secret } = said;
      const login = { credential_type, access_key, access_secret };
      const { registry, draft } = found.value;
      const tested = changeDraft(draft, login);
      const answer = await pingDraft(context, tested);
      const isHealthy = answer.status === 200;
      if (isHealthy) loginBackoffOf(context.env.clock, registry)?.reset();
      // If the write fails, the periodic check stores the change.
      const isStoredLogin = tested.user === draft.user && tested.secret === draft.secret;
      if (isStoredLogin && isHealthy !== registry.isHealthy)
        await noteRemoteHealth(context.store, registry, isHealthy);
      return answer;
    },
  }),
  route({
    operation: "getRegistry",
    method: "GET",
    path: one,
    access: { system: "registry:read" },
    schema: { params: registryParams, reply: registrySchema },
    async handle(context, { params }) {
      const id = params.registry;
      const registry = await read(context, (reader) => findRemoteRegistry(reader, id));
      return registry === null ? unknown(id) : reply(200, apiRegistry(registry));
    },
  }),
  route({
    operation: "updateRegistry",
    method: "PUT",
    path: one,
    access: { system: "registry:update" },
    audit,
    schema: { params: registryParams, body: registryChangeSchema },
    async handle(context, request) {
      const found = await findDraft(context, request.params.registry);
      if (!found.ok) return found.error;
      const { registry: before, draft } = found.value;
      const prepared = await prepare(context, changeDraft(draft, request.body), request.body);
      if (!prepared.ok) return prepared.error;
      const { fields, warnings } = prepared.value;
      const change = { before, fields, ...changeBy(context, request) };
      const changed = await changeRemoteRegistry(context.store, change);
      return changed.ok
        ? withWarnings(reply(200, null), warnings, "saved")
        : registryFailed(changed.error, fields.name);
    },
  }),
  route({
    operation: "deleteRegistry",
    method: "DELETE",
    path: one,
    access: { system: "registry:delete" },
    audit,
    schema: { params: registryParams },
    async handle(context, request, { uses }: RegistryRouteDeps) {
      const id = request.params.registry;
      const registry = await read(context, (reader) => findRemoteRegistry(reader, id));
      if (registry === null) return unknown(id);
      const removed = await deleteRemoteRegistry(
        context.store,
        { id, ...changeBy(context, request) },
        uses,
      );
      return removed.ok ? reply(200, null) : registryFailed(removed.error, registry.name);
    },
  }),
  route({
    operation: "getRegistryInfo",
    method: "GET",
    path: `${one}/info`,
    access: { system: "registry:read" },
    schema: { params: registryParams, reply: registryInfoSchema },
    /** As in Harbor, the ID 0 means this registry. */
    async handle(context, { params }) {
      const id = params.registry;
      if (id === 0) {
        const labels = await read(context, (reader) => listLabels(reader, null));
        return reply(200, localInfoOf(labels.map(({ name }) => name)));
      }
      const registry = await read(context, (reader) => findRemoteRegistry(reader, id));
      if (registry === null) return unknown(id);
      const target = await targetOf(context.store, registry);
      const loginBackoff = loginBackoffOf(context.env.clock, registry);
      const labels =
        target === null ? [] : await listRemoteLabels(context.env, { ...target, loginBackoff });
      return reply(200, infoOf(registry.type, labels));
    },
  }),
  route({
    operation: "listRegistryProviderTypes",
    method: "GET",
    path: "/api/v2.0/replication/adapters",
    access: { system: "replication-adapter:list" },
    schema: { reply: arrayOf({ type: "string" }) },
    handle: async () => reply<readonly string[]>(200, registryTypes),
  }),
  route({
    operation: "listRegistryProviderInfos",
    method: "GET",
    path: "/api/v2.0/replication/adapterinfos",
    access: { system: "replication-adapter:list" },
    schema: { reply: registryProvidersSchema },
    handle: async () => reply<XStatic<typeof registryProvidersSchema>>(200, providerPatterns),
  }),
];

const sortFields = {
  id: (registry: RemoteRegistry) => registry.id,
  name: (registry: RemoteRegistry) => registry.name,
  type: (registry: RemoteRegistry) => registry.type,
  url: (registry: RemoteRegistry) => registry.url,
  description: (registry: RemoteRegistry) => registry.description,
  insecure: (registry: RemoteRegistry) => Number(registry.insecure),
  creation_time: (registry: RemoteRegistry) => registry.createdMs,
  update_time: (registry: RemoteRegistry) => registry.updatedMs,
};

const filterFields = [...Object.keys(sortFields), "status"];

function filteredOf(registry: RemoteRegistry): Filtered {
  const { id, name, type, url, description, insecure } = registry;
  const status = statusOf(registry);
  return {
    id,
    name,
    type,
    url,
    description,
    insecure,
    status,
    creation_time: registry.createdMs,
    update_time: registry.updatedMs,
  };
}

/**
 * As in Harbor, a registry is stored only if it responds to a ping. `force` overrides that, because a
 * registry that has banned this one for its old password also refuses the new one.
 */
async function prepare(
  context: Context,
  draft: RegistryDraft,
  { force }: Pick<ApiRegistryChange, "force">,
): Promise<Result<{ fields: PingedFields; warnings: string[] }, ApiReply>> {
  const { name, description } = draft;
  const invalid = nameFault(name);
  if (invalid !== null) return err(failed("bad-request", invalid));
  const target = checkTarget(draft);
  if (!target.ok) return err(failed("bad-request", target.error));
  const fault = await pingRemote(context.env, target.value);
  if (fault !== null && force !== true)
    return err(failed("bad-request", `${unhealthy(fault)}; the force option saves it anyway`));
  const sealed = await sealTarget(context.env, context.store, target.value);
  if (!sealed.ok) return err(commitFailed(sealed.error));
  const fields = { name, description, ...sealed.value, isHealthy: fault === null };
  return ok({ fields, warnings: fault === null ? [] : [unhealthy(fault)] });
}

const unhealthy = (fault: string) => `the registry is unhealthy: ${fault}`;

async function pingDraft(context: Context, draft: RegistryDraft): Promise<ApiReply> {
  const target = checkTarget(draft);
  if (!target.ok) return failed("bad-request", target.error);
  const fault = await pingRemote(context.env, target.value);
  return fault === null ? reply(200, null) : failed("bad-request", unhealthy(fault));
}

interface Found {
  readonly registry: RemoteRegistry;
  readonly draft: RegistryDraft;
}

async function findDraft(context: Context, id: number): Promise<Result<Found, ApiReply>> {
  return read(context, async (reader) => {
    const registry = await findRemoteRegistry(reader, id);
    if (registry === null) return err(unknown(id));
    const { name, description, type, url, insecure, caCertificate, login } = registry;
    const { password: secret, clientKey } = await secretsOf(context.store, registry);
    const draft: RegistryDraft = {
      name,
      description,
      type,
      url,
      insecure,
      caCertificate,
      clientCertificate: registry.clientCertificate?.cert ?? "",
      clientKey,
      credentialType: "",
      user: login?.user ?? "",
      secret,
    };
    return ok({ registry, draft });
  });
}

const unknown = (id: number) => failed("not-found", `registry ${id} not found`);

function registryFailed(failure: RemoteRegistryFailure | CommitFailure, name: string): ApiReply {
  switch (failure.code) {
    case "registry-unknown":
      return failed("not-found", `registry ${name} not found`);
    case "registry-exists":
      return failed("conflict", `registry ${name} already exists`);
    case "registry-in-use":
      return failed(
        "precondition",
        `registry ${name} is used by ${failure.user}; delete that first`,
      );
    case "registry-changed":
      return failed(
        "conflict",
        `registry ${name} was modified concurrently; read it again and retry`,
      );
    default:
      return commitFailed(failure);
  }
}

const statusOf = ({ isHealthy }: RemoteRegistry) => (isHealthy ? "healthy" : "unhealthy");

function apiRegistry(registry: RemoteRegistry): ApiRegistry {
  const { id, name, description, type, url, insecure, caCertificate, login } = registry;
  return {
    id,
    name,
    description,
    type,
    url,
    insecure,
    ...(caCertificate === "" ? {} : { ca_certificate: caCertificate }),
    ...(registry.clientCertificate && { client_certificate: registry.clientCertificate.cert }),
    // harbor-cli dereferences this field without checking that it is present.
    credential:
      login === null ? {} : { type: "basic", access_key: login.user, access_secret: secretMask },
    status: statusOf(registry),
    creation_time: isoTime(registry.createdMs),
    update_time: isoTime(registry.updatedMs),
  };
}
