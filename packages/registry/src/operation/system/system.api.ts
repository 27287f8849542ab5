// Ping, health, system information and volumes.

import { errorMessage } from "@sampan/env";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiHealth,
  type ApiSystemInfo,
  type ApiVolumes,
  type BlobStore,
  findProject,
  healthSchema,
  isoTime,
  type ProjectName,
  readConfiguration,
  systemInfoSchema,
  volumesSchema,
} from "../../base/index.ts";

/** The Harbor version whose API this implements. Clients use it to detect features. */
const harborVersion = "v2.15.0";

export const harborVersionOf = (version: string): string => `${harborVersion}-sampan.${version}`;

export interface SystemDeps {
  readonly blobs: BlobStore;
  /** Returns the root CA of the server's certificate as PEM, or null if the server lacks it. */
  readonly rootCertificate?: (() => Promise<string | null>) | undefined;
}

export const systemRoutes = [
  route({
    operation: "sampanApiVersion",
    method: "GET",
    path: "/api/version",
    access: "open",
    schema: { reply: { type: "object", properties: { version: { type: "string" } } } },
    handle: async () => reply<{ version: string }>(200, { version: "v2.0" }),
  }),
  route({
    operation: "getPing",
    method: "GET",
    path: "/api/v2.0/ping",
    access: "open",
    schema: {},
    handle: async () => reply(200, "Pong"),
  }),
  route({
    operation: "getHealth",
    method: "GET",
    path: "/api/v2.0/health",
    access: "open",
    schema: { reply: healthSchema },
    async handle(context) {
      const component = await storeHealth(context);
      const body: ApiHealth = { status: component.status, components: [component] };
      return reply(200, body);
    },
  }),
  route({
    operation: "getSystemInfo",
    method: "GET",
    path: "/api/v2.0/systeminfo",
    access: "anyone",
    schema: { reply: systemInfoSchema },
    handle: systemInfo,
  }),
  route({
    operation: "getVolumes",
    method: "GET",
    path: "/api/v2.0/systeminfo/volumes",
    access: { system: "system-volumes:read" },
    schema: { reply: volumesSchema },
    async handle(_context, _request, { blobs }: SystemDeps) {
      const space = await blobs.space();
      const storage = space === null ? [] : [{ total: space.totalBytes, free: space.freeBytes }];
      const body: ApiVolumes = { storage };
      return reply(200, body);
    },
  }),
  route({
    operation: "getCert",
    method: "GET",
    path: "/api/v2.0/systeminfo/getcert",
    access: "open",
    schema: {},
    async handle(_context, _request, { rootCertificate }: SystemDeps) {
      const pem = (await rootCertificate?.()) ?? null;
      if (pem === null) {
        return failed(
          "not-found",
          "the registry's TLS certificate file contains no root certificate",
        );
      }
      const headers = {
        "Content-Type": "application/octet-stream",
        "Content-Disposition": "attachment; filename=ca.crt",
      };
      return { status: 200, headers, body: pem };
    },
  }),
];

async function storeHealth(context: Context): Promise<ApiHealth["components"][number]> {
  try {
    await read(context, (reader) => findProject(reader, "library" as ProjectName));
    return { name: "store", status: "healthy" };
  } catch (error) {
    context.env.log.warn("the metadata store is unavailable", { error: errorMessage(error) });
    return { name: "store", status: "unhealthy", error: "the metadata store is unavailable" };
  }
}

async function systemInfo(
  context: Context,
  request: ApiRequest,
  { blobs, rootCertificate }: SystemDeps,
): Promise<ApiReply<ApiSystemInfo>> {
  const configuration = await read(context, readConfiguration);
  const open: ApiSystemInfo = {
    auth_mode: configuration.auth_mode,
    primary_auth_mode: configuration.primary_auth_mode,
    ...(configuration.auth_mode === "oidc_auth"
      ? { oidc_provider_name: configuration.oidc_name }
      : {}),
    self_registration: configuration.self_registration,
    banner_message: configuration.banner_message,
    sampan_auth: context.auth.mode === "none" ? "none" : "password",
    sampan_anonymous_access: configuration.anonymous_access || context.auth.mode === "none",
  };
  const forAccounts: ApiSystemInfo = {
    ...open,
    sampan_version: context.version,
    sampan_robot_prefix: configuration.robot_name_prefix,
    sampan_public_project_restriction: configuration.public_project_restriction,
    read_only: configuration.read_only,
  };
  if (request.identity.type === "robot") return reply(200, forAccounts);
  if (request.identity.type !== "user") return reply(200, open);
  const origin = context.originOf(request.headers);
  const full: ApiSystemInfo = {
    ...forAccounts,
    harbor_version: harborVersionOf(context.version),
    registry_url: origin.replace(/^https?:\/\//, ""),
    external_url: origin,
    project_creation_restriction: configuration.project_creation_restriction,
    notification_enable: configuration.notification_enable,
    has_ca_root: Boolean(await rootCertificate?.()),
    registry_storage_provider_name: blobs.provider ?? "filesystem",
    current_time: isoTime(context.env.clock.now()),
  };
  return reply(200, full);
}
