// Follows Harbor's deletions of what an earlier import copied. A list that lacks an object is never
// enough: Harbor must also answer a request for the object itself with its own "not found". Sampan decides
// what it may delete (projects/imports/deletions.store.ts), and puts that into the recycle bin.

import type { RepositoryName } from "@sampan/oci/model";
import type { ApiImportedDeletion, ApiImportedDeletionRequest } from "@sampan/registry/schema";
import { type Api, ApiError, list, send } from "../../api.ts";
import { artifactPath, repositoryPath, subjectOf } from "./listing.ts";
import type { Run } from "./run.ts";

const stays = "Harbor has deleted it, but Sampan keeps it, because";
const reasons = {
  local: `${stays} it was also pushed, tagged or signed in Sampan`,
  immutable: `${stays} a tag is immutable; remove the rule and import again`,
  "no-bin": `${stays} the recycle bin is off; set trash_retention and import again, or delete it`,
  running: `${stays} a node runs it; import again when it has stopped`,
  shared: `${stays} another Harbor was imported into this project too`,
};

async function* importedPages(
  api: Api,
  repository: string,
  type: "digest" | "tag",
): AsyncGenerator<string[]> {
  const query: { repository: string; type: typeof type; after?: string } = { repository, type };
  for (;;) {
    const { references, next } = await send(api, "GET /system/imported-content", { query });
    if (references.length > 0) yield references;
    if (next === undefined) return;
    query.after = next;
  }
}

/** Throws for any other error, including the 404 of a proxy. */
async function isDeleted(harbor: Api, objectPath: string): Promise<boolean> {
  const response = await harbor.send("GET", objectPath);
  if (response.status === 200) return false;
  const code = (response.body as { errors?: { code?: unknown }[] } | null)?.errors?.[0]?.code;
  if (response.status === 404 && code === "NOT_FOUND") return true;
  throw new ApiError(`GET ${harbor.url}/api/v2.0${objectPath}`, response);
}

const projectOf = (repository: string) => repository.slice(0, repository.indexOf("/"));

/** Only a copy deletes. The other passes get the same verdict. */
async function request(run: Run, what: ApiImportedDeletionRequest): Promise<ApiImportedDeletion> {
  const dry_run = run.pass !== "copy" || run.shared.has(projectOf(what.repository));
  return send(run.sampan.api, "PUT /system/imported-content/deletions", {
    body: { ...what, dry_run },
  });
}

/** Returns true if something was deleted. */
function record(
  run: Run,
  repository: string,
  subject: string,
  { state }: ApiImportedDeletion,
): boolean {
  if (state === "absent" || state === "listed" || state === "attached") return false;
  const project = projectOf(repository);
  const outcome = state === "deleted" && run.shared.has(project) ? "shared" : state;
  if (outcome === "deleted" && run.pass !== "compare") {
    const place = run.pass === "copy" ? "is in" : "goes to";
    run.report("changed", subject, `Harbor has deleted it, so it ${place} Sampan's recycle bin`);
    run.count("deleted");
    return run.pass === "copy";
  }
  if (outcome === "deleted")
    run.report("changed", subject, "Harbor has deleted it since the copy; run the import again");
  else if (run.pass !== "copy") run.report("changed", subject, reasons[outcome]);
  if (outcome !== "local") run.withDeleted.add(project);
  return false;
}

/**
 * `seen` holds the digests and tags of Harbor's complete list. Returns true if an artifact has taken
 * others with it, which Harbor may still have.
 */
export async function followDeletedReferences(
  run: Run,
  repository: RepositoryName,
  seen: ReadonlySet<string>,
): Promise<boolean> {
  const isGone = async (reference: string) =>
    !seen.has(reference) && (await isDeleted(run.harbor.api, artifactPath(repository, reference)));
  let hadDependants = false;
  for (;;) {
    let [hasDeleted, hasListed] = [false, false];
    const follow = async (reference: string) => {
      let verdict = await request(run, { repository, reference });
      // If its subject is gone too, an accessory goes or stays with that.
      if (verdict.subject !== undefined && !(await isGone(verdict.subject)))
        verdict = await request(run, { repository, reference, detach: true });
      hasListed ||= verdict.state === "listed";
      if (!record(run, repository, subjectOf(repository, reference), verdict)) return;
      hasDeleted = true;
      hadDependants ||= Boolean(verdict.dependants);
    };
    // An artifact goes first, so that its entry in the bin has its tags.
    for (const type of ["digest", "tag"] as const) {
      for await (const page of importedPages(run.sampan.api, repository, type)) {
        const unseen = page.filter((reference) => !seen.has(reference));
        const gone: string[] = [];
        await run.each(unseen, async (reference) => {
          if (await isGone(reference)) gone.push(reference);
        });
        // One at a time: a signature that is deleted during its image's deletion gets an entry of its own.
        for (const reference of gone) await run.each([reference], follow);
      }
    }
    // A tagged child outlives its index, and can be deleted only afterwards.
    if (!hasDeleted || !hasListed) return hadDependants;
  }
}

/** `seen` holds the repositories of Harbor's complete list. */
export async function followDeletedRepositories(
  run: Run,
  project: string,
  seen: ReadonlySet<string>,
): Promise<void> {
  const { harbor, sampan } = run;
  // A deletion would shift the pages of this list.
  const all = await list(sampan.api, "GET /projects/:project/repositories", {
    params: { project },
  });
  for (const { name } of all) {
    if (seen.has(name) || (await importedPages(sampan.api, name, "digest").next()).done) continue;
    const subject = `repository ${name}`;
    await run.attempt(subject, async () => {
      if (!(await isDeleted(harbor.api, repositoryPath(name)))) return;
      const verdict = await request(run, { repository: name });
      if (["local", "immutable", "running"].includes(verdict.state))
        await followDeletedReferences(run, name as RepositoryName, new Set());
      else record(run, name, subject, verdict);
    });
  }
}
