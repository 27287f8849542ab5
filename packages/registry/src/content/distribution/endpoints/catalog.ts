// GET /v2/_catalog: the repositories that the caller may pull. It is no longer in the OCI
// specification, but registries commonly serve it (Docker Registry HTTP API V2, "Listing
// Repositories").

import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { type Identity, isAdmin, reachableProjects } from "../../../access/index.ts";
import { type ProjectName, withSnapshot } from "../../../base/index.ts";
import {
  type FilteredProject,
  filteredNames,
  listRepositoryNames,
} from "../../repositories/repositories.ts";
import type { DistributionContext } from "../context.ts";
import { nextLink } from "../links.ts";
import { type Page, parsePage } from "../pages.ts";
import { failureReply, jsonReply, type Reply } from "../reply.ts";
import { type DistributionRequest, queryOf } from "../request.ts";

const entriesDefault = 1_000;

export async function getCatalog(
  context: DistributionContext,
  request: DistributionRequest,
  identity: Identity,
): Promise<Reply> {
  const page = parsePage(queryOf(request), entriesDefault);
  if (!page.ok) return failureReply(page.error);
  const person = await context.auth?.personOf(identity);
  const { names, more } = await withSnapshot(context.store, (reader) =>
    person === undefined || isAdmin(person)
      ? listAll(reader, page.value)
      : listVisible(reader, person, page.value),
  );
  const last = names.at(-1);
  const { limit } = page.value;
  const link =
    more && last !== undefined ? nextLink("/v2/_catalog", { n: String(limit), last }) : [];
  return jsonReply(200, JSON.stringify({ repositories: names }), link);
}

interface Names {
  readonly names: readonly RepositoryName[];
  readonly more: boolean;
}

function listAll(reader: Snapshot, { after, limit }: Page): Promise<Names> {
  return listRepositoryNames(reader, { project: null, after, limit });
}

/**
 * Lists project by project, so a project that the caller may not see costs at most its own record.
 */
async function listVisible(
  reader: Snapshot,
  person: Identity,
  { after, limit }: Page,
): Promise<Names> {
  const names: RepositoryName[] = [];
  if (limit === 0) return { names, more: false };
  for (const project of await projectsAfter(reader, person, after)) {
    // One extra entry shows whether more follow.
    if (project.repositories.all) {
      const page = { project: project.name, after, limit: limit + 1 - names.length };
      names.push(...(await listRepositoryNames(reader, page)).names);
    } else {
      for await (const name of filteredNames(reader, project, after))
        if (names.push(name) > limit) break;
    }
    if (names.length > limit) return { names: names.slice(0, limit), more: true };
  }
  return { names, more: false };
}

/** Returns the projects in the order of their repositories' names: `a-b/x` comes before `a/x`. */
async function projectsAfter(
  reader: Snapshot,
  person: Identity,
  after: string | null,
): Promise<FilteredProject[]> {
  const visible = await reachableProjects(reader, person, ["repository:pull"]);
  const left = visible.filter(({ name }) => after === null || after < endOf(name));
  return left.sort((one, other) => (`${one.name}/` < `${other.name}/` ? -1 : 1));
}

/** Sorts after every repository of the project, because no name contains a character after `z`. */
function endOf(project: ProjectName): string {
  return `${project}/~`;
}
