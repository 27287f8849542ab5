// Finds the set-ups of mirrors in which local names and those of an upstream can be confused.

import { findingsPerCheckMax, type HealthCheck, type Problem } from "@sampan/env/health";
import type { Reader, Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../meta/snapshot.ts";
import { sendsPrivateNames } from "./contested-names.ts";
import { dockerHub } from "./hosts.core.ts";
import { sharedProject } from "./local-names.store.ts";
import { answersAnyHost, findMirror } from "./names.store.ts";
import { allProjects, isDecidedLocal, isOrdinary } from "./sources.store.ts";

const intervalMs = 30 * 60_000;
const projectsTogether = 250;

export const mirrorAnswersAnyHost: HealthCheck<Store> = {
  name: "mirror-answers-any-host",
  severity: "warning",
  description: "An upgraded registry has a mirror, and `host_aliases` has never been set.",
  remedy: "Set `host_aliases`.",
  intervalMs,
  run: (store) =>
    withSnapshot(store, async (reader) => {
      if (!(await answersAnyHost(reader)) || !(await hasMirror(reader))) return [];
      const message =
        "If a client uses this registry as the mirror of a host that has no mirror project, any " +
        "user's project can replace that host's images.";
      const remedy =
        "List the names of this registry and of its replication sources with " +
        "`sampan config set host_aliases HOST,HOST`.";
      return [{ object: "host_aliases", message, remedy }];
    }),
};

async function hasMirror(reader: Reader): Promise<boolean> {
  for await (const { mirrorHost } of allProjects(reader)) if (mirrorHost !== undefined) return true;
  return false;
}

export const mirrorSharesName: HealthCheck<Store> = {
  name: "mirror-shares-name",
  severity: "warning",
  description: "A private project shares its name with the mirror of Docker Hub.",
  remedy: "Make the name local with `sampan project override add`.",
  intervalMs,
  run: (store) =>
    withSnapshot(store, async (reader): Promise<Problem[]> => {
      if ((await findMirror(reader, dockerHub)) === null) return [];
      const leak = (await sendsPrivateNames(reader))
        ? " The names of its new repositories are also sent there."
        : "";
      return (await findSharedPrivate(reader)).map((name) => ({
        object: name,
        message:
          `A pull of a repository that the private project ${name} lacks ` +
          `goes to ${dockerHub}/${name}.${leak}`,
        remedy: `Unless you use that namespace of Docker Hub, run \`sampan project override add ${name}\`.`,
      }));
    }),
};

/** Stops once there are more than a check can list. */
async function findSharedPrivate(reader: Reader): Promise<string[]> {
  const names: string[] = [];
  for await (const project of allProjects(reader)) {
    if (!project.public && isOrdinary(project) && project.name !== sharedProject)
      names.push(project.name);
  }
  const shared: string[] = [];
  while (names.length > 0 && shared.length <= findingsPerCheckMax) {
    const page = names.splice(0, projectsTogether);
    const areLocal = await Promise.all(page.map((name) => isDecidedLocal(reader, name)));
    shared.push(...page.filter((_, index) => !areLocal[index]));
  }
  return shared;
}
