// Stores the overrides: the names for which an administrator has decided that no upstream answers. An
// override is a project's name, which covers every name under it, or a repository's. It outlives both.
//
//   routing 3  name:text   the override
//   routing 4              (empty) the names of earlier releases have their overrides

import type { Key, Reader, Snapshot, Transaction } from "@sampan/kv/txn";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, readFeatureKey, under } from "../../meta/keys.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";

export interface Override {
  readonly name: string;
  readonly origin: "declared" | "upgrade";
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
}

const overrideVersion = 1;
const overridesPrefix = featurePrefix("routing", 3);

export const overrideKey = (name: string): Key => bytes(overridesPrefix + textSegment(name));

export const overridesMigratedKey = (): Key => bytes(featurePrefix("routing", 4));

export function putOverride(transaction: Transaction, override: Override): void {
  transaction.put(overrideKey(override.name), encodeJson(overrideVersion, override));
}

export async function findOverride(reader: Reader, name: string): Promise<Override | null> {
  const value = await reader.get(overrideKey(name));
  return value === null ? null : decodeJson<Override>(value, overrideVersion);
}

/** Returns true if the name or its project has an override. */
export async function isOverridden(reader: Reader, name: string): Promise<boolean> {
  const names = new Set([name, ...name.split("/", 1)]);
  const values = await reader.getMany([...names].map(overrideKey));
  return values.some((value) => value !== null);
}

/** Returns the override of the project, or else of one of its repositories, or null. */
export async function findOverrideIn(reader: Reader, project: string): Promise<string | null> {
  if (await isOverridden(reader, project)) return project;
  const range = under(`${overridesPrefix}${project}/`);
  const [entry] = await reader.scan(range, { limit: 1, keysOnly: true });
  return entry === undefined ? null : readFeatureKey(entry.key).text();
}

/** Returns the total count and a page, in lexical order. */
export async function pageOverrides(
  reader: Snapshot,
  page: { readonly skip: number; readonly limit: number },
): Promise<{ readonly overrides: readonly Override[]; readonly total: number }> {
  const { total, keys } = await reader.count(under(overridesPrefix), page);
  const values = keys.length === 0 ? [] : await reader.getMany(keys);
  const overrides = values.flatMap((value) =>
    value === null ? [] : decodeJson<Override>(value, overrideVersion),
  );
  return { overrides, total };
}
