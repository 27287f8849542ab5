// Gives out the IDs of the objects that an import can create. An import moves each sequence past all
// that its source has used or may still use, and reserves single IDs of that range by name. No ID is
// given out twice, so an object never inherits what refers to a deleted one.

import { createHash } from "node:crypto";
import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type {
  ApiImportedIdState,
  ApiImportedIdStates,
  ApiImportedIds,
  ImportedIdKind,
} from "../schema/index.ts";
import { fields, text } from "./key-formats.ts";
import { type CommitFailure, runTransaction } from "./outcome.ts";
import { lastNumber, lineUpForNumber, nextNumber, reserveNumber } from "./settings.ts";
import { empty, json, table } from "./table.ts";

/** These names are stored. Members and scanners take no numbers from their sequences. */
export const idSequences = {
  group: "group-id",
  "immutability rule": "immutable-rule-id",
  label: "label-id",
  member: "member-id",
  "preheat instance": "preheat-instance-id",
  "preheat policy": "preheat-policy-id",
  project: "project-id",
  registry: "registry-id",
  "replication policy": "replication-policy-id",
  "retention policy": "retention-policy-id",
  robot: "robot-id",
  scanner: "scanner-id",
  user: "user-id",
  webhook: "webhook-policy-id",
} as const satisfies Record<ImportedIdKind, string>;

/** A source can create at least this many more objects of a kind before the cut-over. */
const headroom = 1_000_000;
/** No range goes beyond this, which leaves room in 31 bits for the IDs that members derive. */
export const reservedIdMax = 400_000_000;
const uuidPattern = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** An object that is being created. base/schema/import-ids.ts describes the names. */
export interface NewObject {
  readonly project?: string | null | undefined;
  readonly name: string;
  readonly actor: string;
}

interface Reservation {
  readonly id: string;
  readonly actor: string;
}

type Range = Pick<ApiImportedIdStates, "first" | "last">;

/** Without its range, a source gets a new one above all IDs that were given out. */
export const sourceRanges = table({
  prefix: ["importedIds", 1],
  key: fields({ kind: text, source: text }),
  value: json<Range>(),
  name: ({ kind, source }) => `the ${kind} IDs that are reserved for imports from ${source}`,
  repair: "delete",
});

/** `hash` is that of the object's name. */
export const idReservations = table({
  prefix: ["importedIds", 2],
  key: fields({ kind: text, hash: text }),
  value: json<Reservation>(),
  name: ({ kind }) => `a ${kind} ID that an import has reserved`,
  repair: "delete",
});

export const usedIds = table({
  prefix: ["importedIds", 3],
  key: fields({ kind: text, id: text }),
  value: empty,
  name: ({ kind, id }) => `the use of the reserved ${kind} ID ${id}`,
  repair: "delete",
});

function reservationOf(kind: ImportedIdKind, { project, name }: Omit<NewObject, "actor">) {
  const named = JSON.stringify([project ?? "", name]);
  return { kind, hash: createHash("sha256").update(named).digest("base64url") };
}

/** The built-in preheat instance has the first ID. */
const offsetOf = (kind: ImportedIdKind) => (kind === "preheat instance" ? 1 : 0);

/** Returns the unused ID that the object's creator has reserved for it, or null. */
export async function findReservedId(
  reader: Reader,
  kind: ImportedIdKind,
  object: NewObject,
): Promise<string | null> {
  const reservation = await idReservations.get(reader, reservationOf(kind, object));
  if (reservation === null) return null;
  const { id, actor } = reservation;
  return actor === object.actor && (await usedIds.get(reader, { kind, id })) === null ? id : null;
}

/** Like `findReservedId`, but no other object can get the ID afterwards. */
export async function takeReservedId(
  transaction: Transaction,
  kind: ImportedIdKind,
  object: NewObject,
): Promise<string | null> {
  const id = await findReservedId(transaction, kind, object);
  if (id !== null) usedIds.put(transaction, { kind, id }, true);
  return id;
}

/** Returns the ID of a new object. It always advances the sequence, so concurrent callers conflict. */
export async function takeId(
  transaction: Transaction,
  kind: Exclude<ImportedIdKind, "member" | "scanner">,
  object: NewObject,
): Promise<number> {
  const next = offsetOf(kind) + (await nextNumber(transaction, idSequences[kind]));
  return Number((await takeReservedId(transaction, kind, object)) ?? next);
}

export function reserveIds(
  store: Store,
  request: ApiImportedIds,
  actor: string,
): Promise<Result<ApiImportedIdStates, CommitFailure>> {
  const { kind, objects, dry_run: isDryRun } = request;
  return runTransaction<ApiImportedIdStates, never>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, idSequences[kind], attempt);
    const range = await rangeOf(transaction, request);
    const used = await usedIds.getMany(
      transaction,
      objects.map(({ id }) => ({ kind, id })),
    );
    const states = objects.map((object, index): ApiImportedIdState => {
      const { id } = object;
      if (!(kind === "scanner" ? uuidPattern.test(id) : isInRange(id, range))) return "taken";
      if (used[index] !== null) return "used";
      if (!isDryRun) idReservations.put(transaction, reservationOf(kind, object), { id, actor });
      return "reserved";
    });
    return ok({ ...range, states });
  });
}

function isInRange(id: string, { first, last }: Range): boolean {
  return /^[1-9]\d*$/.test(id) && Number(id) >= first && Number(id) <= last;
}

/** The first request of a source reserves its range. The range is empty if no room is left. */
async function rangeOf(
  transaction: Transaction,
  { source, kind, highest, dry_run: isDryRun }: ApiImportedIds,
): Promise<Range> {
  const stored = await sourceRanges.get(transaction, { kind, source });
  if (stored !== null) return stored;
  const first = offsetOf(kind) + (await lastNumber(transaction, idSequences[kind])) + 1;
  const range = {
    first,
    last: Math.min((Math.ceil(highest / headroom) + 1) * headroom, reservedIdMax),
  };
  if (isDryRun) return range;
  sourceRanges.put(transaction, { kind, source }, range);
  await reserveNumber(transaction, idSequences[kind], range.last - offsetOf(kind));
  return range;
}
