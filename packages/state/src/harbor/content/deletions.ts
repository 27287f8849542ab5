// Reports what an earlier import copied and Harbor has deleted since. An import deletes no content,
// because clients may already pull it from Sampan.

import type { RepositoryName } from "@sampan/oci/model";
import type { ApiImportedReferences, ApiRepository } from "@sampan/registry/schema";
import { type Api, find, get, items } from "../../api.ts";
import { findArtifact, repositoryPath, subjectOf } from "./listing.ts";
import type { Run } from "./run.ts";

const message = "Harbor has deleted it; Sampan keeps it, and its retention rules count it";

async function* importedPages(
  api: Api,
  repository: string,
  type: "digest" | "tag",
): AsyncGenerator<string[]> {
  const query = new URLSearchParams({ repository, type });
  for (;;) {
    const { references, next } = await get<ApiImportedReferences>(
      api,
      `/system/imported-content?${query}`,
    );
    if (references.length > 0) yield references;
    if (next === undefined) return;
    query.set("after", next);
  }
}

/** `seen` holds digests and tags that Harbor has just listed. */
export async function reportDeletedReferences(
  run: Run,
  repository: RepositoryName,
  seen: ReadonlySet<string>,
): Promise<void> {
  for (const type of ["digest", "tag"] as const) {
    for await (const page of importedPages(run.sampan.api, repository, type)) {
      const unseen = page.filter((reference) => !seen.has(reference));
      await run.each(unseen, async (reference) => {
        const found = await findArtifact(run.harbor.api, repository, reference);
        if (found !== null) return;
        run.report("changed", subjectOf(repository, reference), message);
        run.withDeleted.add(repository.slice(0, repository.indexOf("/")));
      });
    }
  }
}

/** `seen` holds repositories that Harbor has just listed. */
export async function reportDeletedRepositories(
  run: Run,
  project: string,
  seen: ReadonlySet<string>,
): Promise<void> {
  const { harbor, sampan } = run;
  for await (const { name } of items<ApiRepository>(
    sampan.api,
    `/projects/${project}/repositories`,
  )) {
    if (seen.has(name) || (await importedPages(sampan.api, name, "digest").next()).done) continue;
    const found = await find(harbor.api, repositoryPath(name));
    if (found === null) run.report("changed", `repository ${name}`, message);
  }
}
