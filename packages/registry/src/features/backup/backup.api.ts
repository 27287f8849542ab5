// The routes from which `sampan backup create` reads. schema/backup.ts describes the protocol.

import { Readable } from "node:stream";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { StoreError } from "@sampan/kv/txn";
import { actorOf } from "../../auth/auth.ts";
import { denyIfExpiring } from "../../management/delegation.ts";
import { commitFailed, failed } from "../../management/failure.ts";
import type { ApiReply, ApiRequest, Context, Route } from "../../management/route.ts";
import { reply } from "../../management/route.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { ApiBackupHold } from "../../schema/index.ts";
import { backupHoldSchema, backupOriginHeader, backupsPath } from "../../schema/index.ts";
import {
  createHold,
  deleteHold,
  hasHold,
  holdLifeMs,
  holdRenewMs,
  holdsMax,
  lapsedMessage,
  renewHold,
  tooManyMessage,
} from "./holds.store.ts";
import type { BackupDeps, Reading } from "./reading.ts";
import type { ReadSmallBlobs } from "./small-blobs.ts";

export interface BackupRouteDeps extends BackupDeps {
  /** The item streams that this process is sending. Each has a snapshot, so they are limited. */
  readonly streams: Set<Readable>;
  readonly readSmallBlobs: ReadSmallBlobs;
}

/**
 * A backup holds the token key and the password hashes. No robot can be given this permission, and
 * a limited access token has no system permissions.
 */
const access = { system: "configuration:update" } as const;

const backup = { type: "string", maxLength: 64, pattern: "^[0-9A-Za-z-]+$" } as const;
const holdParams = { type: "object", required: ["backup"], properties: { backup } } as const;
const blobParams = {
  type: "object",
  required: ["backup", "digest"],
  properties: { backup, digest: { type: "string", maxLength: 135 } },
} as const;
const blobQuery = {
  type: "object",
  required: ["location", "bytes"],
  properties: {
    location: { type: "string", maxLength: 128 },
    bytes: { type: "integer", minimum: 0 },
  },
} as const;
const smallBlobsBody = {
  type: "object",
  required: ["blobs"],
  properties: {
    blobs: {
      type: "array",
      maxItems: 128,
      items: {
        ...blobQuery,
        properties: {
          ...blobQuery.properties,
          bytes: { type: "integer", minimum: 0, maximum: 64 * 1024 },
        },
      },
    },
  },
} as const;

type HoldRequest = ApiRequest<{ readonly backup: string }>;

const routes: readonly Route<BackupRouteDeps>[] = [
  {
    operation: "sampanStartBackup",
    method: "POST",
    path: backupsPath,
    access,
    evenReadOnly: true,
    schema: { reply: backupHoldSchema },
    handle: start,
  },
  {
    operation: "sampanRenewBackup",
    method: "PUT",
    path: `${backupsPath}/:backup`,
    access,
    evenReadOnly: true,
    schema: { params: holdParams, reply: backupHoldSchema },
    handle: renew,
  },
  {
    operation: "sampanEndBackup",
    method: "DELETE",
    path: `${backupsPath}/:backup`,
    access,
    evenReadOnly: true,
    schema: { params: holdParams },
    handle: end,
  },
  {
    operation: "sampanGetBackupItems",
    method: "GET",
    path: `${backupsPath}/:backup/items`,
    access,
    schema: { params: holdParams },
    handle: getItems,
  },
  {
    operation: "sampanGetBackupBlob",
    method: "GET",
    path: `${backupsPath}/:backup/blobs/:digest`,
    access,
    schema: {
      params: blobParams,
      query: { ...blobQuery, properties: { ...blobQuery.properties, verify: { type: "boolean" } } },
    },
    handle: getBlob,
  },
  {
    operation: "sampanReadBackupBlobs",
    method: "POST",
    path: `${backupsPath}/:backup/blobs`,
    access,
    evenReadOnly: true,
    schema: { params: holdParams, body: smallBlobsBody },
    handle: readBlobs,
  },
];

/** The keys in a backup never expire, so a token that does cannot read them. */
export const backupRoutes: readonly Route<BackupRouteDeps>[] = routes.map((route) => ({
  ...route,
  handle: async (context, request, deps) =>
    denyIfExpiring(request.identity, "make a backup") ?? route.handle(context, request, deps),
}));

async function start(
  { env, store }: Context,
  { identity }: ApiRequest,
  deps: BackupDeps,
): Promise<ApiReply> {
  const id = env.random.uuid();
  const created = await createHold(env, store, { id, actor: actorOf(identity) });
  if (created.ok) return reply(201, apiHold(id, deps));
  if (created.error.code === "too-many") return failed("conflict", tooManyMessage);
  return commitFailed(created.error);
}

async function renew(context: Context, request: HoldRequest, deps: BackupDeps): Promise<ApiReply> {
  const id = request.params.backup;
  const renewed = await renewHold(context.store, id);
  if (renewed.ok) return reply(200, apiHold(id, deps));
  if (renewed.error.code === "lapsed") return failed("precondition", lapsedMessage(id));
  return commitFailed(renewed.error);
}

async function end(context: Context, request: HoldRequest): Promise<ApiReply> {
  const deleted = await deleteHold(context.store, request.params.backup);
  return deleted.ok ? reply(200, null) : commitFailed(deleted.error);
}

function apiHold(id: string, { host }: BackupDeps): ApiBackupHold {
  const location = host?.blobLocation ?? null;
  return {
    id,
    expires_in_seconds: holdLifeMs / 1000,
    renew_in_seconds: holdRenewMs / 1000,
    ...(location === null ? {} : { blob_location: location }),
  };
}

const binary = { "Content-Type": "application/octet-stream", "Cache-Control": "no-store" };

async function getItems(
  { env }: Context,
  request: HoldRequest,
  deps: BackupRouteDeps,
): Promise<ApiReply> {
  const { openReading } = await import("./reading.ts");
  let reading: Reading;
  try {
    reading = await openReading(env, deps, request.params.backup);
  } catch (error) {
    return readFailed(error);
  }
  if (deps.streams.size >= holdsMax) {
    reading.close();
    return failed("conflict", tooManyMessage);
  }
  const body = Readable.from(encode(env, reading), { objectMode: false });
  deps.streams.add(body);
  const close = (): void => {
    reading.close();
    deps.streams.delete(body);
  };
  body.once("close", close);
  const headers = { ...binary, [backupOriginHeader]: JSON.stringify(reading.origin) };
  return { status: 200, headers, body };
}

async function* encode(env: Env, reading: Reading): AsyncGenerator<Uint8Array> {
  const { encodeFailure, encodeItems } = await import("@sampan/backup/items");
  try {
    yield* encodeItems(reading.items());
  } catch (error) {
    if (!(error instanceof IoError || error instanceof StoreError)) throw error;
    env.log.warn("cannot read the records of a backup", { error: errorMessage(error) });
    yield encodeFailure(errorMessage(error));
  }
}

async function getBlob(
  context: Context,
  request: ApiRequest<
    { readonly backup: string; readonly digest: string },
    { readonly location: string; readonly bytes: number; readonly verify?: boolean }
  >,
  deps: BackupDeps,
): Promise<ApiReply> {
  const { readHeldBlob } = await import("./reading.ts");
  const { location, bytes, verify = false } = request.query;
  const { backup: id, digest } = request.params;
  try {
    const chunks = await readHeldBlob(context.env, deps, id, { digest, location, bytes, verify });
    const headers = { ...binary, "Content-Length": String(bytes) };
    return { status: 200, headers, body: Readable.from(chunks, { objectMode: false }) };
  } catch (error) {
    return readFailed(error);
  }
}

async function readBlobs(
  { store }: Context,
  request: ApiRequest<
    { readonly backup: string },
    unknown,
    { readonly blobs: Parameters<ReadSmallBlobs>[0] }
  >,
  deps: BackupRouteDeps,
): Promise<ApiReply> {
  const id = request.params.backup;
  if (!(await withSnapshot(store, (reader) => hasHold(reader, id)))) {
    return failed("precondition", lapsedMessage(id));
  }
  const { encodeBatch, encodeEnd } = await import("@sampan/backup/items");
  const { blobs } = request.body;
  const contents = await deps.readSmallBlobs(blobs);
  const files = blobs.flatMap(({ location }, index) => {
    const content = contents[index];
    return content ? [{ type: "file", path: location, content } as const] : [];
  });
  const body = Buffer.concat([encodeBatch(files), encodeEnd(files.length)]);
  return { status: 200, headers: binary, body };
}

/** Rethrows an unexpected error. */
function readFailed(error: unknown): ApiReply {
  if (errorCode(error) === "lapsed") return failed("precondition", errorMessage(error));
  if (errorCode(error) === "not-found") return failed("not-found", errorMessage(error));
  throw error;
}
