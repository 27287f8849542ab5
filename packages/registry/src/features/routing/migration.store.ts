// Until 0.3.0, every local name replaced the upstreams' without an override. This migration records
// those names as overrides, so that each pull gets what it got before the upgrade.
//
// It leaves the format version alone, because 0.3.0 may go on using the store and ignores the new
// records. Each page is a transaction, and an interrupted migration starts over.

import { ok, type Result } from "@sampan/env";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Project } from "../projects/projects.store.ts";
import { sharedProject } from "./local-names.store.ts";
import { reservedNames } from "./names.store.ts";
import { isOverridden, overrides, overridesMigrated } from "./overrides.store.ts";
import { allProjects, repositoriesOf } from "./sources.store.ts";

const pageNames = 500;

/** Returns the number of local names found, which is 0 if the migration had finished before. */
export async function migrateOverrides(
  store: Store,
  nowMs: number,
): Promise<Result<number, CommitFailure>> {
  const names = await withSnapshot(store, async (reader) =>
    (await isMigrated(reader)) ? null : formerLocalNames(reader),
  );
  if (names === null) return ok(0);
  for (let start = 0; ; start += pageNames) {
    const isLast = start + pageNames >= names.length;
    const written = await runTransaction<null, never>(store, async (transaction) => {
      // Another process may have finished, and an administrator may have removed overrides since.
      if (await isMigrated(transaction)) return ok(null);
      for (const name of names.slice(start, start + pageNames)) {
        if (await isOverridden(transaction, name)) continue;
        overrides.put(transaction, name, { name, origin: "upgrade", actor: "", createdMs: nowMs });
      }
      if (isLast) overridesMigrated.put(transaction, null, true);
      else await transaction.lock([overridesMigrated.key(null)]);
      return ok(null);
    });
    if (!written.ok) return written;
    if (isLast) return ok(names.length);
  }
}

async function isMigrated(reader: Reader): Promise<boolean> {
  return (await overridesMigrated.get(reader, null)) !== null;
}

/** Without a mirror or a virtual project, no name has replaced another. */
async function formerLocalNames(reader: Snapshot): Promise<string[]> {
  const projects: Project[] = [];
  for await (const project of allProjects(reader)) projects.push(project);
  if (!projects.some((each) => each.mirrorHost ?? each.virtualOf)) return [];
  const owners = new Set<string>();
  const repositories = new Set<string>();
  for (const { name, mirrorHost, registryId } of projects) {
    if (mirrorHost !== undefined) continue;
    if (name !== sharedProject || registryId !== undefined) owners.add(name);
    else for await (const each of repositoriesOf(reader, name)) repositories.add(each);
  }
  for await (const name of reservedNames(reader, "")) {
    if (name !== sharedProject) (name.includes("/") ? repositories : owners).add(name);
  }
  const isCovered = (name: string) => owners.has(name.slice(0, name.indexOf("/")));
  return [...owners, ...[...repositories].filter((name) => !isCovered(name))];
}
