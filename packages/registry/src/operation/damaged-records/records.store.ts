// Names and repairs a record of any table that cannot be decoded.

import { assert, errorCode } from "@sampan/env";
import { type Key, type Reader, readKeysMax } from "@sampan/kv/txn";
import { type AnyTable, isUnreadable, type Repair, versionMax } from "../../base/index.ts";
import { tableOf } from "../tables.ts";
import { customRepairOf } from "./custom-repairs.store.ts";

export interface Unreadable {
  readonly error: unknown;
  /** A record of a newer release is not damaged, and must never be replaced. */
  readonly isNewer: boolean;
}

/** Returns null if the table can decode the value. */
export function whyUnreadable(table: AnyTable, value: Uint8Array): Unreadable | null {
  try {
    table.decode(value);
    return null;
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    const start = Buffer.from(value.subarray(0, 5)).toString("latin1");
    const hasVersion = start === '{"v":' || start.charCodeAt(0) <= versionMax;
    return { error, isNewer: errorCode(error) === "format-newer" && hasVersion };
  }
}

/** Returns null if nothing uses the record. */
export async function nameOf({ spec }: AnyTable, id: unknown, reader: Reader) {
  return typeof spec.name === "string"
    ? `${spec.name} ${describe(id)}`.trim()
    : spec.name(id, reader);
}

function describe(id: unknown): string {
  if (typeof id !== "object" || id === null) return String(id ?? "");
  const { repository, digest, ...others } = id as Readonly<Record<string, unknown>>;
  const image = [repository, digest].filter((part) => part !== undefined).join("@");
  const details = Object.entries(others).map(([field, value]) => `${field} ${describe(value)}`);
  return `${image}${details.length === 0 ? "" : ` (${details.join(", ")})`}`.trim();
}

export type RepairOutcome =
  | { readonly code: "deleted" | "replaced"; readonly name: string }
  | { readonly code: "advice"; readonly advice: string }
  | { readonly code: "absent" }
  | { readonly code: "readable" | "newer" };

/** Deletes or replaces the record as its table says, if it is damaged. */
export async function repairRecord(repair: Repair, key: Key): Promise<RepairOutcome> {
  const { transaction } = repair;
  const table = tableOf(key);
  const value = table === undefined ? null : await transaction.get(key);
  if (table === undefined || value === null) return { code: "absent" };
  const why = whyUnreadable(table, value);
  if (why === null || why.isNewer) return { code: why === null ? "readable" : "newer" };
  const how = table.spec.repair === "custom" ? customRepairOf(table) : table.spec.repair;
  if (typeof how === "object") return { code: "advice", advice: how.advice };
  assert(how !== undefined, "a table with a custom repair is missing from custom-repairs.store.ts");
  const id = table.idOf(key);
  const name = (await nameOf(table, id, transaction)) ?? "an unused object";
  const replacement = how === "delete" ? null : await how(repair, id);
  if (replacement === null) table.delete(transaction, id);
  else table.put(transaction, id, replacement);
  return { code: replacement === null ? "deleted" : "replaced", name };
}

/** Repairs those of the records that are damaged. Returns false if none was. */
export async function repairAll(repair: Repair, keys: readonly Key[]): Promise<boolean> {
  let hasChanged = false;
  for (let start = 0; start < keys.length; start += readKeysMax) {
    const some = keys.slice(start, start + readKeysMax);
    const values = await repair.transaction.getMany(some);
    for (const [at, key] of some.entries()) {
      const [table, value] = [tableOf(key), values[at]];
      if (table === undefined || !value || whyUnreadable(table, value) === null) continue;
      if ("name" in (await repairRecord(repair, key))) hasChanged = true;
    }
  }
  return hasChanged;
}
