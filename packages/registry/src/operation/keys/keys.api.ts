// Lists and rotates the keys. No route returns key material.

import { ok } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  type ApiReply,
  actorOf,
  type Context,
  commitFailed,
  failed,
  type ListReply,
  type RingKind,
  readMasterId,
  readRing,
  reply,
  ringKinds,
  route,
  type StoredKey,
  type SwarmKeys,
} from "../../access/index.ts";
import {
  type ApiKey,
  isoTime,
  type KeyKind,
  keyRotationSchema,
  keySchema,
  type MasterKey,
  masterKeysOf,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { rollCall } from "../../content/index.ts";
import { auditKey, describeBlockers, lacksKey, rotate } from "./rotation.ts";

/** The last time that RFC 3339 can express. `token_expiration` has no upper limit. */
const latestMs = Date.UTC(9999, 11, 31);

export function createKeyRoutes(swarm: SwarmKeys | undefined) {
  return [
    route({
      operation: "sampanListKeys",
      method: "GET",
      path: "/api/v2.0/system/keys",
      access: { system: "configuration:read" },
      schema: { reply: { type: "array", items: keySchema } },
      handle: (context) => list(context, swarm),
    }),
    route({
      operation: "sampanRotateKey",
      method: "POST",
      path: "/api/v2.0/system/keys/:kind/rotate",
      access: { system: "configuration:update" },
      audit: "key",
      evenReadOnly: true,
      schema: {
        params: {
          type: "object",
          required: ["kind"],
          properties: { kind: keySchema.properties.kind },
        },
        body: keyRotationSchema,
      },
      handle(context, { params: { kind }, body, identity }) {
        const order = { revoke: body.revoke === true, actor: actorOf(identity) };
        return kind === "swarm-ca"
          ? rotateSwarm(context, swarm, order)
          : rotateStored(context, kind, order);
      },
    }),
  ];
}

async function list({ store }: Context, swarm: SwarmKeys | undefined): Promise<ListReply<ApiKey>> {
  const [first] = await masterKeysOf(store).list();
  const stored = await withSnapshot(store, (reader) =>
    Promise.all([listMasters(reader, first), ...ringKinds.map((kind) => listRing(reader, kind))]),
  );
  return reply(200, [...stored.flat(), ...((await swarm?.list()) ?? [])]);
}

async function listMasters(reader: Reader, first: MasterKey | undefined): Promise<ApiKey[]> {
  const id = await readMasterId(reader);
  const active: ApiKey[] = id === null ? [] : [{ kind: "master", id, state: "active" }];
  if (first === undefined || first.id === id) return active;
  const waiting_for = (await describeBlockers(reader, first)) ?? "a rotation of the master key";
  return [{ kind: "master", id: first.id, state: "pending", waiting_for }, ...active];
}

async function listRing(reader: Reader, kind: RingKind): Promise<ApiKey[]> {
  return (await readRing(reader, kind)).keys.map((key) => apiKey(kind, key));
}

function apiKey(kind: RingKind, { id, createdMs, retirement }: StoredKey): ApiKey {
  const key = { kind, id, ...(createdMs !== undefined && { creation_time: isoTime(createdMs) }) };
  if (retirement === undefined) return { ...key, state: "active" };
  const end_time = isoTime(Math.min(retirement.sinceMs + retirement.forMs, latestMs));
  return { ...key, state: retirement.isRevoked ? "revoked" : "retiring", end_time };
}

interface Order {
  readonly revoke: boolean;
  readonly actor: string;
}

function refuse(kind: KeyKind, cause: string): ApiReply {
  return failed("precondition", `cannot rotate the ${kind} key: ${cause}`);
}

async function rotateStored(
  { env, store }: Context,
  kind: RingKind | "master",
  { revoke, actor }: Order,
): Promise<ApiReply> {
  const masters = masterKeysOf(store);
  const target = kind === "master" ? (await masters.list())[0] : kind;
  if (target === undefined)
    return refuse(kind, "none is set; start the registry with --master-key-file");
  if (typeof target !== "string") {
    if (target.id === (await withSnapshot(store, readMasterId)))
      return refuse(kind, "add the new key as the first line of the master key file");
    await rollCall(env, store, (record) => lacksKey(record, target));
  }
  const oldKeys = revoke ? "revoke" : "retire";
  const begun = await rotate(env, { store, masters }, { target, oldKeys, actor });
  if (begun.ok) return reply(202, null);
  return "message" in begun.error ? refuse(kind, begun.error.message) : commitFailed(begun.error);
}

async function rotateSwarm(
  { env, store }: Context,
  swarm: SwarmKeys | undefined,
  { revoke, actor }: Order,
): Promise<ApiReply> {
  if (swarm === undefined) return refuse("swarm-ca", "this registry has no supernode");
  const begun = await swarm.rotate({ revoke });
  if (!begun.ok) return refuse("swarm-ca", begun.error);
  const details = `rotate, and ${revoke ? "revoke" : "retire"} the old key`;
  const logged = await runTransaction<null, never>(store, async (transaction) => {
    auditKey(transaction, "swarm-ca", { details, actor, nowMs: env.clock.now() });
    return ok(null);
  });
  return logged.ok ? reply(202, null) : commitFailed(logged.error);
}
