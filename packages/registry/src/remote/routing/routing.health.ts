// Finds the set-ups of mirrors in which local names and those of an upstream can be confused.

import { findingsPerCheckMax, type HealthCheck, type Problem } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  dockerHub,
  hubAnswers,
  mirrors,
  namespaceOf,
  scanRows,
  withSnapshot,
} from "../../base/index.ts";
import { findHidingProjects } from "./mirrored-names.store.ts";
import { isWithheld } from "./shared-names.ts";

const intervalMs = 30 * 60_000;

export const mirrorSharesName: HealthCheck<Store> = {
  name: "mirror-shares-name",
  title: "A project shares a mirror's name",
  severity: "warning",
  description:
    "A project that no administrator named hides a namespace or a repository of the mirrored Docker Hub.",
  remedy: "Keep it with `sampan project override add`, or delete it and release its name.",
  intervalMs,
  run: (store) =>
    withSnapshot(store, async (reader): Promise<Problem[]> => {
      const problems: Problem[] = [];
      for await (const { id, value } of scanRows(reader, hubAnswers, hubAnswers.range())) {
        if (problems.length > findingsPerCheckMax) break;
        if (!value || !(await isWithheld(reader, id as RepositoryName))) continue;
        problems.push({
          object: id,
          page: `/projects/${namespaceOf(id)}/settings`,
          message: `Docker Hub also has ${id}, so Docker and podman need a login to pull this repository.`,
          remedy: `If the name is yours, run \`sampan project override add ${id}\`. Otherwise delete it.`,
        });
      }
      const mirror = await mirrors.get(reader, dockerHub);
      for (const name of mirror === null ? [] : await findHidingProjects(reader, mirror)) {
        problems.push({
          object: name,
          page: `/projects/${mirror}/settings`,
          message:
            `The existing or deleted project ${name} hides images of ${dockerHub}/${name} from ` +
            "Docker and podman.",
          remedy:
            `If the name is yours, run \`sampan project override add ${name}\`. Otherwise delete the ` +
            `project, and run \`sampan project release ${name}\`.`,
        });
      }
      return problems.slice(0, findingsPerCheckMax + 1);
    }),
};
