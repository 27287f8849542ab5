// Tells a user what copies have to do with a failed request. Only failures pay for these reads.

import type { Reader, Store } from "@sampan/kv/txn";
import { parseTag, type RepositoryName, type Tag } from "@sampan/oci/model";
import { findProject, projectOf, projectSetting, withSnapshot } from "../../base/index.ts";
import { projectHasCopies } from "../manifests/lazy-copies.ts";
import { tagRecords } from "../manifests/manifest-records.ts";
import { baseTagOf, resolveLazyTag } from "../tags/lazy-tags.ts";
import { whyNoCopiesIn } from "./lazy-pull.core.ts";
import { lazyPullStates } from "./status.ts";

/**
 * Returns why `TAG-esgz` is missing although `TAG` exists, or else null. Other references cost no read. The
 * caller must be allowed to pull from the repository.
 */
export async function whyNoCopy(
  reader: Reader,
  repository: RepositoryName,
  reference: string,
): Promise<string | null> {
  const tag = parseTag(reference);
  const base = tag.ok ? baseTagOf(tag.value) : null;
  const name = projectOf(repository);
  if (base === null || name === null) return null;
  const digest = (await tagRecords.readable.get(reader, { repository, tag: base }))?.digest;
  if (digest === undefined) return null;
  const [project, [state]] = await Promise.all([
    findProject(reader, name),
    lazyPullStates(reader, repository, [digest]),
  ]);
  if (project === null || state === undefined || whyNoCopiesIn(project) !== null) return null;
  const start = `${reference} names the eStargz copy of ${base}, which does not exist`;
  const remedy = `to make it, run: sampan artifact convert ${repository}:${base}`;
  switch (state.status) {
    case "Pending":
      return state.error === undefined
        ? `${start} yet: its conversion is queued`
        : `${start} yet: its conversion will be retried (${state.error})`;
    case "Running":
      return `${start} yet: its conversion is running`;
    case "Error":
      return `${start}: its conversion failed (${state.error}); ${remedy}`;
    case "Stopped":
      return `${start}: its conversion was stopped; ${remedy}`;
    case "None":
      // The event of a push takes a moment to queue its conversion.
      return projectSetting(project.metadata, "lazy_pull") === "estargz"
        ? `${start}: no conversion is queued yet; unless ${base} was just pushed, ${remedy}`
        : `${start}: lazy pull is off in the project ${name}; ${remedy}`;
    default:
      return null;
  }
}

/** Returns null unless the tag names a copy. That name cannot be deleted alone. */
export async function whyNotDeletable(
  reader: Reader,
  repository: RepositoryName,
  tag: Tag,
): Promise<string | null> {
  const found = await resolveLazyTag(reader, repository, tag);
  if (found === null) return null;
  return (
    `${tag} names the eStargz copy of ${found.base}, and goes when that tag is deleted; to delete ` +
    `only the copy, run: sampan artifact convert ${repository}:${found.base} --remove`
  );
}

/** Returns the text to append to a refusal by the quota, which is empty if the project has no copies. */
export async function quotaAdvice(store: Store, repository: RepositoryName): Promise<string> {
  const project = projectOf(repository);
  if (project === null) return "";
  if (!(await withSnapshot(store, (reader) => projectHasCopies(reader, project)))) return "";
  return (
    "; the usage includes eStargz copies; to free their space, run: " +
    `sampan artifact convert ${project} --remove`
  );
}
