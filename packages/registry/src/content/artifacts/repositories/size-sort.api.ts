// Supplies the stored sizes to a list of repositories that is sorted by size.

import type { Reader } from "@sampan/kv/txn";
import {
  type ApiRequest,
  allowedRepositories,
  type PageQuery,
  parseSortKeys,
  type ReachableProject,
} from "../../../access/index.ts";
import {
  type ApiRepository,
  isoTime,
  type ProjectName,
  projectOf,
  type RepositoryFilter,
} from "../../../base/index.ts";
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
