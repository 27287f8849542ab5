// The routes from which `sampan backup create` reads. base/schema/backup.ts describes the protocol.

import { Readable } from "node:stream";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { StoreError } from "@sampan/kv/txn";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  denyIfExpiring,
  failed,
  type Route,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiBackupHold,
  backupHoldSchema,
  backupOriginHeader,
  backupsPath,
  pathParams,
  withSnapshot,
} from "../../base/index.ts";
import { holdLifeMs, holdsMax } from "../../content/index.ts";
import {
  createHold,
  deleteHold,
  hasHold,
  holdRenewMs,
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
const blobParams = pathParams({ backup, digest: { type: "string", maxLength: 135 } });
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

export const backupRoutes = [
  route({
    operation: "sampanStartBackup",
    method: "POST",
    path: backupsPath,
    access,
    audit: "backup",
    evenReadOnly: true,
    schema: { reply: backupHoldSchema },
    async handle({ env, store }, { identity }, deps: BackupDeps) {
      const id = env.random.uuid();
      const created = await createHold(env, store, { id, actor: actorOf(identity) });
      if (created.ok) return reply(201, apiHold(id, deps));
      if (created.error.code === "too-many") return failed("conflict", tooManyMessage);
      return commitFailed(created.error);
    },
  }),
  route({
    operation: "sampanRenewBackup",
    method: "PUT",
    path: `${backupsPath}/:backup`,
    access,
    // It only records the progress of a backup, whose effects have their own entries.
    audit: null,
    evenReadOnly: true,
    schema: { params: holdParams, reply: backupHoldSchema },
    async handle(context, request, deps: BackupDeps) {
      const id = request.params.backup;
      const renewed = await renewHold(context.store, id);
      if (renewed.ok) {
        const { whyPruningWaits } = await import("./reading.ts");
        const wait = await whyPruningWaits(context.store);
        return reply(200, { ...apiHold(id, deps), ...(wait !== null && { pruning_waits: wait }) });
      }
      if (renewed.error.code === "lapsed") return failed("precondition", lapsedMessage(id));
      return commitFailed(renewed.error);
    },
  }),
  route({
    operation: "sampanEndBackup",
    method: "DELETE",
    path: `${backupsPath}/:backup`,
    access,
    // It only records the progress of a backup, whose effects have their own entries.
    audit: null,
    evenReadOnly: true,
    schema: { params: holdParams },
    async handle(context, request) {
      const deleted = await deleteHold(context.store, request.params.backup);
      return deleted.ok ? reply(200, null) : commitFailed(deleted.error);
    },
  }),
  route({
    operation: "sampanGetBackupItems",
    method: "GET",
    path: `${backupsPath}/:backup/items`,
    access,
    schema: { params: holdParams },
    handle: getItems,
  }),
  route({
    operation: "sampanGetBackupBlob",
    method: "GET",
    path: `${backupsPath}/:backup/blobs/:digest`,
    access,
    schema: {
      params: blobParams,
      query: { ...blobQuery, properties: { ...blobQuery.properties, verify: { type: "boolean" } } },
    },
    async handle(context, request, deps: BackupDeps) {
      const { readHeldBlob } = await import("./reading.ts");
      const { location, bytes, verify = false } = request.query;
      const { backup: id, digest } = request.params;
      try {
        const chunks = await readHeldBlob(context.env, deps, id, {
          digest,
          location,
          bytes,
          verify,
        });
        const headers = { ...binary, "Content-Length": String(bytes) };
        return { status: 200, headers, body: Readable.from(chunks, { objectMode: false }) };
      } catch (error) {
        return readFailed(error);
      }
    },
  }),
  route({
    operation: "sampanReadBackupBlobs",
    method: "POST",
    path: `${backupsPath}/:backup/blobs`,
    access,
    audit: null,
    evenReadOnly: true,
    schema: { params: holdParams, body: smallBlobsBody },
    handle: readBlobs,
  }),
].map(withoutExpiring);

/** The keys in a backup never expire, so a token that does cannot read them. */
function withoutExpiring<Each extends Route<BackupRouteDeps>>(each: Each): Each {
  const handle: Route<BackupRouteDeps>["handle"] = async (context, request, deps) =>
    denyIfExpiring(request.identity, "make a backup") ?? each.handle(context, request, deps);
  return { ...each, handle };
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

async function readBlobs(
  { store }: Context,
  request: ApiRequest<
    { readonly backup: string },
    unknown,
    { readonly blobs: Parameters<ReadSmallBlobs>[0] }
  >,
  deps: BackupRouteDeps,
): Promise<ApiReply<Buffer>> {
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
