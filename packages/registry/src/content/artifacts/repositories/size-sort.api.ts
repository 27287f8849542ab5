// Supplies the stored sizes to a list of repositories that is sorted by size.

import type { Reader } from "@sampan/kv/txn";
import { parseSortKeys } from "../../../access/api/filter.ts";
import type { PageQuery } from "../../../access/api/paging.ts";
import type { ApiRequest } from "../../../access/api/route.ts";
import { allowedRepositories } from "../../../access/auth/permissions/permissions.ts";
import type { ReachableProject } from "../../../access/auth/permissions/visible-projects.ts";
import { type ProjectName, projectOf } from "../../../base/core/project-name.ts";
import type { RepositoryFilter } from "../../../base/core/repository-limit.ts";
import type { ApiRepository } from "../../../base/schema/index.ts";
import { isoTime } from "../../../base/schema/time.ts";
import type { Repository } from "../../repositories/repositories.ts";
import type { SizeMeasurer } from "./measured-sizes.job.ts";
import { readSizeStates, type SizeState } from "./measured-sizes.store.ts";
import type { SizeSort } from "./repository-listing.api.ts";

export interface SizeSortDeps {
  readonly sizeMeasurer: Pick<SizeMeasurer, "hurry">;
}

/** Like the route of one size, it requires `artifact:list`. `projects` is null for an administrator. */
export function sizeSortOf(
  reader: Reader,
  projects: readonly ReachableProject[] | null,
  { identity, query }: ApiRequest<unknown, PageQuery>,
  { sizeMeasurer }: SizeSortDeps,
): SizeSort {
  const filters = new Map<ProjectName | null, Promise<RepositoryFilter> | undefined>();
  async function maySee({ name }: Repository): Promise<boolean> {
    if (projects === null) return true;
    const key = projectOf(name);
    if (!filters.has(key)) {
      const project = projects.find((each) => each.name === key);
      filters.set(key, project && allowedRepositories(reader, identity, project, "artifact:list"));
    }
    return (await filters.get(key))?.has(name) ?? false;
  }
  return {
    isDescending: parseSortKeys(query.sort, ["size"])[0]?.descending ?? false,
    async read(repositories) {
      const [states, allowed] = await Promise.all([
        readSizeStates(reader, repositories),
        Promise.all(repositories.map(maySee)),
      ]);
      const seen = states.map((state, index) => (allowed[index] ? state : null));
      const lacking = seen.flatMap((state) => (state?.isCurrent === false ? state.repository : []));
      if (lacking.length > 0) sizeMeasurer.hurry(lacking);
      return seen;
    },
  };
}

export function sizeFields(
  state: SizeState | null | undefined,
): Pick<ApiRepository, "size" | "size_time" | "size_state"> {
  if (!state) return {};
  if (state.measured === null) return { size_state: "unmeasured" };
  const { bytes, measuredMs } = state.measured;
  const size_state = state.isCurrent ? "current" : "outdated";
  return { size: bytes, size_time: isoTime(measuredMs), size_state };
}
