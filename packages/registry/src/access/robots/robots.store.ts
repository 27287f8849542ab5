// Robot accounts, which log in with a secret and have only the permissions that they were given. A
// robot belongs to a project or to the system. Records refer to projects by id, and ids are never
// reused, so no robot has access to a new project with an old name.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { CountOptions, Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  type CommitFailure,
  createOutbox,
  findProject,
  idSequences,
  isLimited,
  isSequenceNumber,
  lineUpForNumber,
  nextNumber,
  projectRecords,
  readable,
  readBatch,
  runTransaction,
  scanValues,
  takeId,
} from "../../base/index.ts";
import { workloadRules } from "../workload-identity/tables.store.ts";
import {
  type Robot,
  type RobotProject,
  type RobotRecord,
  robotNames,
  robotRecords,
} from "./tables.store.ts";

export type { Robot, RobotProject };

const projectIdOf = (project: RobotProject | null): number => project?.id ?? 0;

/** Returns the stored value of a robot with the robot disabled. */
export function disableEncodedRobot(value: Uint8Array, updatedMs: number): Uint8Array {
  return robotRecords.encode({ ...robotRecords.decode(value), disabled: true, updatedMs });
}

function robotIn({ birthTs: _, ...robot }: RobotRecord): Robot {
  return robot;
}

/** Returns the name as Harbor stores it: `ci`, or `team+ci` in the project `team`. */
export function nameInSystem({ name, project }: Pick<Robot, "name" | "project">): string {
  return project === null ? name : `${project.name}+${name}`;
}

const secondsPerDay = 24 * 60 * 60;

/** Returns the expiry in seconds since the epoch, or null if the robot never expires. */
export function expiryOf({
  createdMs,
  durationDays,
}: Pick<Robot, "createdMs" | "durationDays">): number | null {
  if (durationDays === -1) return null;
  return Math.floor(createdMs / 1000) + durationDays * secondsPerDay;
}

export async function findRobot(reader: Reader, id: number): Promise<Robot | null> {
  const record = await findRecord(reader, id);
  return record === null ? null : robotIn(record);
}

async function findRecord(reader: Reader, id: number): Promise<RobotRecord | null> {
  return isSequenceNumber(id) ? robotRecords.get(reader, id) : null;
}

/** `project` is null for a system robot. */
export async function findRobotByName(
  reader: Reader,
  project: RobotProject | null,
  name: string,
): Promise<Robot | null> {
  const record = await findRecordByName(reader, project, name);
  return record === null ? null : robotIn(record);
}

async function findRecordByName(
  reader: Reader,
  project: RobotProject | null,
  name: string,
): Promise<RobotRecord | null> {
  const row = await robotNames.get(reader, { projectId: projectIdOf(project), name });
  return row && findRecord(reader, row.id);
}

/** If a project or the system has more robots, only the first by name are listed. */
const robotsListedMax = 10_000;

/** Returns the robots of a project, or the system robots for null, sorted by name. */
export async function listRobots(reader: Reader, project: RobotProject | null): Promise<Robot[]> {
  const range = robotNames.range({ projectId: projectIdOf(project) });
  const rows = await robotNames.readable.scan(reader, range, { limit: robotsListedMax });
  return readableRobots(
    reader,
    rows.map(({ value }) => value),
  );
}

/** Returns a page in the order of the names, and the number of all robots. Omits unreadable ones. */
export async function pageRobots(
  reader: Snapshot,
  project: RobotProject | null,
  page: Pick<CountOptions, "skip" | "limit">,
): Promise<{ readonly items: Robot[]; readonly total: number }> {
  const { total, keys } = await reader.count(
    robotNames.range({ projectId: projectIdOf(project) }),
    page,
  );
  const names = keys.map((key) => robotNames.idOf(key).name);
  return { items: await namedRobots(reader, project, names), total };
}

/** Omits the robots that are missing or unreadable. */
export async function namedRobots(
  reader: Reader,
  project: RobotProject | null,
  names: readonly string[],
): Promise<Robot[]> {
  const ids = names.map((name) => ({ projectId: projectIdOf(project), name }));
  return readableRobots(reader, await robotNames.readable.getMany(reader, ids));
}

async function readableRobots(
  reader: Reader,
  rows: readonly ({ readonly id: number } | null)[],
): Promise<Robot[]> {
  const records = await robotRecords.readable.getMany(
    reader,
    rows.flatMap((row) => row?.id ?? []),
  );
  return records.flatMap((record) => (record === null ? [] : robotIn(record)));
}

export type RobotFailure =
  | { readonly code: "robot-unknown" }
  /** Another robot in the same scope has this name. */
  | { readonly code: "robot-exists" }
  | { readonly code: "limits-changed" }
  | { readonly code: "project-unknown" };

export type RobotCreation = Omit<Robot, "id" | "createdMs" | "updatedMs"> & Actor;

const robotSequence = idSequences.robot;

export function createRobot(
  store: Store,
  creation: RobotCreation,
): Promise<Result<Robot, RobotFailure | CommitFailure>> {
  const { actor, nowMs, ...given } = creation;
  const { project, name } = given;
  return runTransaction<Robot, RobotFailure>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, robotSequence, attempt);
    const taken = await findRecordByName(transaction, project, name);
    if (taken !== null && attempt.isOurs(BigInt(taken.birthTs))) return ok(robotIn(taken));
    if (taken !== null) return err({ code: "robot-exists" });
    if (project !== null) {
      const found = await findProject(transaction, project.name);
      if (found?.id !== project.id) return err({ code: "project-unknown" });
      // Conflicts with a concurrent deletion of the project, which would miss the new robot.
      await transaction.lock([projectRecords.key(project.name)]);
    }
    const id = await takeId(transaction, "robot", { project: project?.name, name, actor });
    const origin = { creatorName: actor, ...(await originOf(transaction, given.creator)) };
    const robot: Robot = { ...given, ...origin, id, createdMs: nowMs, updatedMs: nowMs };
    const birthTs = String(transaction.startTs);
    robotRecords.put(transaction, id, { ...robot, birthTs });
    robotNames.put(transaction, { projectId: projectIdOf(project), name }, { id });
    addEvent(transaction, robot, { operation: "create", actor, nowMs });
    return ok(robot);
  });
}

async function originOf(
  reader: Reader,
  creator: Robot["creator"],
): Promise<Pick<Robot, "originUserId">> {
  const parent = creator.type === "robot" ? await findRecord(reader, creator.id) : null;
  const originUserId = parent?.creator.type === "user" ? parent.creator.id : parent?.originUserId;
  return originUserId === undefined ? {} : { originUserId };
}

/** Omitted fields stay unchanged. */
export type RobotChange = { readonly id: number } & Actor &
  Partial<Omit<Robot, "id" | "name" | "project" | "creator" | "updatedMs">>;

/** Fails if the repository limits are no longer those of `seen`, which the change was based on. */
export function changeRobot(
  store: Store,
  change: RobotChange,
  seen?: Robot,
): Promise<Result<Robot, RobotFailure | CommitFailure>> {
  return runTransaction<Robot, RobotFailure>(store, async (transaction) => {
    const now = seen && (await findRobot(transaction, change.id));
    // After an undetermined commit, the robot may already have the new limits.
    const isStale = now && !hasSameLimits(now, seen) && !hasSameLimits(now, { ...seen, ...change });
    return isStale ? err({ code: "limits-changed" }) : updateRobot(transaction, change);
  });
}

function hasSameLimits(one: Robot, other: Robot): boolean {
  return isDeepStrictEqual(one.grants.filter(isLimited), other.grants.filter(isLimited));
}

export async function updateRobot(
  transaction: Transaction,
  { id, actor, nowMs, ...change }: RobotChange,
): Promise<Result<Robot, { readonly code: "robot-unknown" }>> {
  const record = await findRecord(transaction, id);
  if (record === null) return err({ code: "robot-unknown" });
  const changed = { ...record, ...change, updatedMs: nowMs };
  robotRecords.put(transaction, id, changed);
  addEvent(transaction, changed, {
    operation: "update",
    actor,
    nowMs,
    ...detailsOf(record, changed),
  });
  return ok(robotIn(changed));
}

/** Names the changes that end a robot's login, which the audit log cannot tell from the request. */
function detailsOf(before: Robot, after: Robot): { details?: string } {
  if (after.secretHash !== before.secretHash) return { details: "new secret" };
  return after.disabled && !before.disabled ? { details: "disabled" } : {};
}

/** Stores another hash of the same secret, unless the secret has changed. This is not an event. */
export async function replaceSecretHash(
  transaction: Transaction,
  id: number,
  { from, to }: { readonly from: string; readonly to: string },
): Promise<void> {
  const record = await findRecord(transaction, id);
  if (record?.secretHash !== from) return;
  robotRecords.put(transaction, id, { ...record, secretHash: to });
}

/** A use is not an event, and does not count as an update. */
export async function putRobotUse(
  transaction: Transaction,
  id: number,
  usedMs: number,
): Promise<void> {
  const record = await findRecord(transaction, id);
  if (record !== null) robotRecords.put(transaction, id, { ...record, usedMs });
}

/** Yields the robots of the system and of all projects. */
export function scanRobots(reader: Reader): AsyncGenerator<Robot> {
  return scanValues(reader, robotRecords, robotRecords.range(), { skipsDamaged: true });
}

/** The mark commits with the event, so an expiry is announced once, whichever processes try. */
export async function announceExpiry(
  transaction: Transaction,
  { id, expiresS }: { readonly id: number; readonly expiresS: number },
  nowMs: number,
): Promise<void> {
  const record = await findRecord(transaction, id);
  if (record === null || expiryOf(record) !== expiresS || record.announcedExpiryS === expiresS)
    return;
  robotRecords.put(transaction, id, { ...record, announcedExpiryS: expiresS });
  const robot = { name: nameInSystem(record), project: record.project?.name ?? null };
  const outbox = createOutbox(transaction, { actor: "system", occurredMs: nowMs });
  outbox.add({
    type: "managed",
    resource: "robot",
    operation: "warn",
    ...robot,
    expiry: { robotId: id, expiresS },
  });
}

export function deleteRobot(
  store: Store,
  { id, actor, nowMs }: { readonly id: number } & Actor,
): Promise<Result<null, { readonly code: "robot-unknown" } | CommitFailure>> {
  return runTransaction(store, async (transaction, attempt) => {
    const record = await findRecord(transaction, id);
    if (record === null) {
      return attempt.mayBeDone ? ok(null) : err({ code: "robot-unknown" as const });
    }
    robotRecords.delete(transaction, id);
    workloadRules.delete(transaction, id);
    robotNames.delete(transaction, { projectId: projectIdOf(record.project), name: record.name });
    addEvent(transaction, record, { operation: "delete", actor, nowMs });
    return ok(null);
  });
}

/** A robot's record and its workload identity rules, as they were stored. */
export interface RemovedRobot {
  readonly id: number;
  readonly record: Uint8Array;
  readonly rules: Uint8Array | null;
}

/** Robots removed per transaction when a project is deleted. Their copies must fit into it. */
const removedTogetherMax = 16;

/**
 * Removes a page of the project's robots, in a transaction that has found the project empty.
 * Returns true if there may be more, which need another transaction.
 */
export async function removeProjectRobots(
  transaction: Transaction,
  projectId: number,
  keep: ((transaction: Transaction, projectId: number, robot: RemovedRobot) => void) | null,
): Promise<boolean> {
  const range = robotNames.range({ projectId });
  const entries = await transaction.scan(range, { limit: removedTogetherMax });
  for (const { key, value } of entries) {
    transaction.delete(key);
    const id = readable(value, robotNames.decode)?.id;
    if (id === undefined) continue;
    const keys = [robotRecords.key(id), workloadRules.key(id)];
    const [record = null, rules = null] = await transaction.getMany(keys);
    if (record !== null) keep?.(transaction, projectId, { id, record, rules });
    for (const each of keys) transaction.delete(each);
  }
  return entries.length === removedTogetherMax;
}

/**
 * Puts a removed robot back into its project, whose name may have changed. Its secret, state and expiry
 * stay as they were. Returns its name if another robot has taken that, and otherwise null.
 */
export async function restoreRobot(
  transaction: Transaction,
  removed: Omit<RemovedRobot, "id">,
  { project, ...by }: Actor & { readonly project: RobotProject },
): Promise<string | null> {
  const record = { ...robotRecords.decode(removed.record), project };
  const nameId = { projectId: project.id, name: record.name };
  const [isNameTaken, isIdTaken] = await readBatch(transaction, [
    robotNames.presence(nameId),
    robotRecords.presence(record.id),
  ]);
  if (isNameTaken) return nameInSystem(record);
  // An import may have given the ID to another robot.
  const id = isIdTaken ? await nextNumber(transaction, robotSequence) : record.id;
  robotRecords.put(transaction, id, { ...record, id });
  robotNames.put(transaction, nameId, { id });
  if (removed.rules !== null) transaction.put(workloadRules.key(id), removed.rules); // tidy: copies bytes
  addEvent(transaction, record, { operation: "create", ...by });
  return null;
}

function addEvent(
  transaction: Transaction,
  robot: Robot,
  {
    operation,
    details,
    ...by
  }: Actor & { readonly operation: "create" | "update" | "delete"; readonly details?: string },
): void {
  const outbox = createOutbox(transaction, { actor: by.actor, occurredMs: by.nowMs });
  const project = robot.project?.name ?? null;
  const name = nameInSystem(robot);
  outbox.add({
    type: "managed",
    resource: "robot",
    operation,
    name,
    project,
    ...(details === undefined ? {} : { details }),
  });
}
