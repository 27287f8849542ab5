// Lists everything in a small metadata store that a rebuild must bring back, for the simulation.

import type { Range, Reader } from "@sampan/kv/txn";
import type { TableReads } from "../../../base/meta/table.ts";
import { keptProjects } from "../../../base/settings/projects/deleted-projects.store.ts";
import { projectRecords } from "../../../base/settings/projects/tables.store.ts";
import { labelRecords, manifestLabels } from "../../../content/labels/tables.store.ts";
import { manifestLinks, tagRecords } from "../../../content/manifests/manifest-records.ts";
import { repositoryRecords } from "../../../content/repositories/repositories.ts";
import { entriesByMember, listedEntries } from "../../../content/trash/entries/records.store.ts";

export type Inventory = Awaited<ReturnType<typeof readInventory>>;

export async function readInventory(reader: Reader) {
  const rows = <Id, Value>(table: TableReads<Id, Value> & { range(): Range }) =>
    table.scan(reader, table.range(), { limit: 10_000 });
  const projects = (await rows(projectRecords)).map(({ value }) => value);
  const deletedProjects = (await rows(keptProjects)).map(({ value }) => value.project);
  const names = new Map([...projects, ...deletedProjects].map(({ id, name }) => [id, name]));
  const entries = new Set((await rows(listedEntries)).map(({ id }) => id.id));
  return {
    projects,
    deletedProjects,
    labels: (await rows(labelRecords)).flatMap(({ value }) => (value.condemned ? [] : value)),
    repositories: (await rows(repositoryRecords)).flatMap(({ id, value }) =>
      value.state.type === "live" ? id : [],
    ),
    manifests: (await rows(manifestLinks)).map(({ id, value }) => ({ ...value, ...id })),
    tags: (await rows(tagRecords)).map(({ id, value }) => ({ ...id, digest: value.digest })),
    assignments: (await rows(manifestLabels)).map(({ id }) => id),
    /** Each manifest of each entry in a recycle bin. */
    binned: (await rows(entriesByMember)).flatMap(({ id }) =>
      entries.has(id.id) ? { ...id, repository: `${names.get(id.projectId)}/${id.path}` } : [],
    ),
  };
}
