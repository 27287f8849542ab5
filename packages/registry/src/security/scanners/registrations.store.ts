// Stores scanner registrations, the system's default scanner and each project's choice.
// A uuid whose registration was deleted counts as no choice.

import { err, ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  ignoreUnreadable,
  isEnforced,
  json,
  type ProjectName,
  project,
  projectRecords,
  readMinimums,
  runTransaction,
  scanValues,
  single,
  table,
  takeReservedId,
  text,
} from "../../base/index.ts";
import { builtIn, type Registration, type RegistrationFields } from "./registration.core.ts";

export const registrationsMax = 100;

export const registrations = table({
  prefix: ["scanners", 1],
  key: text,
  value: json<Registration>(),
  name: "the scanner",
  // Scans fail until it is updated or deleted. Without a record, another scanner would judge the images.
  repair: ({ nowMs }, uuid) => ({
    ...builtIn,
    uuid,
    name: `damaged-${uuid}`,
    description: "",
    url: "",
    disabled: true,
    createdMs: nowMs,
    updatedMs: nowMs,
  }),
});

const choice = json<{ readonly uuid: string }>();

/** Every change to a registration locks it. */
export const defaultScanner = table({
  prefix: ["scanners", 2],
  key: single,
  value: choice,
  name: "the choice of the default scanner",
  repair: { advice: "choose it again with `sampan scanner set-default`" },
});

export const scannerChoices = table({
  prefix: ["scanners", 3],
  key: project,
  value: choice,
  name: "the choice of a scanner for the project",
  repair: { advice: "choose it again with `sampan scanner use`" },
  deletedWith: {
    project: (transaction, { name }): void => scannerChoices.delete(transaction, name),
  },
});

/** `uuid` may be any text. */
export async function findRegistration(reader: Reader, uuid: string): Promise<Registration | null> {
  if (uuid === builtIn.uuid) return builtIn;
  return /^[0-9a-f-]{36}$/.test(uuid) ? registrations.get(reader, uuid) : null;
}

/** The built-in scanner is first. */
export async function listRegistrations(reader: Reader): Promise<Registration[]> {
  const rows = await registrations.readable.scan(reader, registrations.range(), {
    limit: registrationsMax,
  });
  return [builtIn, ...rows.map(({ value }) => value)];
}

/** Returns the scanner that the first valid choice names, or the built-in one. */
async function findChosen(reader: Reader, keys: readonly Key[]): Promise<Registration> {
  for (const value of await reader.getMany(keys)) {
    if (value === null) continue;
    const found = await findRegistration(reader, choice.decode(value).uuid);
    if (found !== null) return found;
  }
  return builtIn;
}

export function findDefaultScanner(reader: Reader): Promise<Registration> {
  return findChosen(reader, [defaultScanner.key(null)]);
}

/** Returns null if a record is damaged, so that the scanners can still be listed and another be chosen. */
export function findShownDefault(reader: Reader): Promise<Registration | null> {
  return findDefaultScanner(reader).catch(ignoreUnreadable);
}

/** A minimum that denies vulnerable images relies on the default scanner, whatever a project chose. */
export async function findProjectScanner(
  reader: Reader,
  project: ProjectName,
): Promise<Registration> {
  if (isEnforced(await readMinimums(reader), "prevent_vul")) return findDefaultScanner(reader);
  return findChosen(reader, [scannerChoices.key(project), defaultScanner.key(null)]);
}

/** Lists the enabled external scanners that are the default or a project's scanner. */
export async function listExternalInUse(reader: Reader): Promise<Registration[]> {
  const enabled = (await listRegistrations(reader)).slice(1).filter(({ disabled }) => !disabled);
  if (enabled.length === 0) return [];
  const used = new Set([(await findDefaultScanner(reader)).uuid]);
  if (!isEnforced(await readMinimums(reader), "prevent_vul")) {
    for await (const { uuid } of scanValues(reader, scannerChoices)) used.add(uuid);
  }
  return enabled.filter(({ uuid }) => used.has(uuid));
}

export interface ScannerChange {
  readonly uuid: string;
  readonly actor: string;
  readonly nowMs: number;
}

export interface ScannerFailure {
  readonly code: "not-found" | "conflict" | "bad-request";
  readonly message: string;
}

export type ScannerOutcome = Result<null, ScannerFailure | CommitFailure>;

const unknown = (uuid: string) =>
  err<ScannerFailure>({ code: "not-found", message: `scanner ${uuid} not found` });

/** Creates a registration under a new uuid, or replaces the fields of an existing one. */
export function saveRegistration(
  store: Store,
  operation: "create" | "update",
  change: ScannerChange & { readonly fields: RegistrationFields },
): Promise<ScannerOutcome> {
  const { uuid, fields, nowMs } = change;
  return runTransaction<null, ScannerFailure>(store, async (transaction, attempt) => {
    const all = await listRegistrations(transaction);
    const before = all.find((each) => each.uuid === uuid);
    if (attempt.mayBeDone && before?.updatedMs === nowMs) return ok(null);
    if (before === undefined && operation === "update") return unknown(uuid);
    const others = all.filter((each) => each !== before);
    const same = others.find(({ name, url }) => name === fields.name || url === fields.url);
    if (same !== undefined) {
      const what = same.name === fields.name ? "exists" : `has the url ${same.url}`;
      return err({ code: "conflict", message: `scanner ${same.name} already ${what}` });
    }
    if (others.length > registrationsMax) {
      const message = `at most ${registrationsMax} scanners can be registered`;
      return err({ code: "bad-request", message });
    }
    await transaction.lock([defaultScanner.key(null)]);
    if (before === undefined)
      await takeReservedId(transaction, "scanner", { ...change, name: fields.name });
    const record = { ...fields, uuid, createdMs: before?.createdMs ?? nowMs, updatedMs: nowMs };
    registrations.put(transaction, uuid, record);
    audit(transaction, change, { operation, name: fields.name, project: null });
    return ok(null);
  });
}

export function deleteRegistration(store: Store, change: ScannerChange): Promise<ScannerOutcome> {
  return runTransaction<null, ScannerFailure>(store, async (transaction, attempt) => {
    const found = await findRegistration(transaction, change.uuid);
    if (found === null) return attempt.mayBeDone ? ok(null) : unknown(change.uuid);
    await transaction.lock([defaultScanner.key(null)]);
    registrations.delete(transaction, found.uuid);
    audit(transaction, change, { operation: "delete", name: found.name, project: null });
    return ok(null);
  });
}

/** Sets the scanner of a project, or the system's default if `project` is null. */
export function chooseScanner(
  store: Store,
  project: ProjectName | null,
  change: ScannerChange,
): Promise<ScannerOutcome> {
  const { uuid } = change;
  const key = project === null ? defaultScanner.key(null) : scannerChoices.key(project);
  const value = choice.encode({ uuid });
  return runTransaction<null, ScannerFailure>(store, async (transaction) => {
    const found = await findRegistration(transaction, uuid);
    if (found === null) return unknown(uuid);
    if (found.disabled) {
      return err({ code: "bad-request", message: `scanner ${found.name} is disabled` });
    }
    const before = await transaction.get(key);
    if (before !== null && Buffer.compare(before, value) === 0) return ok(null);
    if (project !== null) {
      if (!(await projectRecords.has(transaction, project))) {
        return err({ code: "not-found", message: `project ${project} not found` });
      }
      // Otherwise the choice could outlive a project that is being deleted.
      await transaction.lock([projectRecords.key(project)]);
    }
    transaction.put(key, value);
    audit(transaction, change, { operation: "update", name: found.name, project });
    return ok(null);
  });
}

function audit(
  transaction: Transaction,
  { actor, nowMs }: ScannerChange,
  what: {
    readonly operation: "create" | "update" | "delete";
    readonly name: string;
    readonly project: ProjectName | null;
  },
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", resource: "scanner", ...what });
}

/** Makes the project follow the default scanner. */
export function clearScannerChoice(
  store: Store,
  project: ProjectName,
  change: ScannerChange,
): Promise<ScannerOutcome> {
  return runTransaction<null, ScannerFailure>(store, async (transaction) => {
    if (!(await scannerChoices.has(transaction, project))) return ok(null);
    scannerChoices.delete(transaction, project);
    const { name } = await findDefaultScanner(transaction);
    audit(transaction, change, { operation: "update", name, project });
    return ok(null);
  });
}
