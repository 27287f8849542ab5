// Stores the overrides: the names for which an administrator has decided that no upstream answers. An
// override is a project's name, which covers every name under it, or a repository's. It outlives both.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import { json, table, text, under } from "../../base/index.ts";

export interface Override {
  readonly name: string;
  readonly origin: "declared" | "upgrade";
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
}

export const overrides = table({
  prefix: ["routing", 3],
  key: text,
  value: json<Override>(),
  name: "the override of",
  // Without the override, an upstream could answer for the name.
  repair: ({ actor, nowMs }, name): Override => ({
    name,
    origin: "declared",
    actor,
    createdMs: nowMs,
  }),
});

/** Returns true if the name or its project has an override. */
export async function isOverridden(reader: Reader, name: string): Promise<boolean> {
  const names = new Set([name, ...name.split("/", 1)]);
  return (await overrides.hasMany(reader, [...names])).includes(true);
}

/** Returns the override of the project, or else of one of its repositories, or null. */
export async function findOverrideIn(reader: Reader, project: string): Promise<string | null> {
  if (await isOverridden(reader, project)) return project;
  const [name = null] = await overrides.scanIds(reader, under(`${overrides.prefix}${project}/`), {
    limit: 1,
  });
  return name;
}

/** Returns the total count and a page, in lexical order. */
export async function pageOverrides(
  reader: Snapshot,
  page: { readonly skip: number; readonly limit: number },
): Promise<{ readonly overrides: readonly Override[]; readonly total: number }> {
  const { total, keys } = await reader.count(overrides.range(), page);
  const found = await overrides.readable.getMany(reader, keys.map(overrides.idOf));
  return { overrides: found.filter((each) => each !== null), total };
}
