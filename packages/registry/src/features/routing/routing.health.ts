// Finds the set-ups of mirrors in which local names and those of an upstream can be confused.

import { findingsPerCheckMax, type HealthCheck, type Problem } from "@sampan/env/health";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Project } from "../projects/projects.store.ts";
import { sendsPrivateNames } from "./contested-names.ts";
import { dockerHub } from "./hosts.core.ts";
import { sharedProject } from "./local-names.store.ts";
import { mirrors, whoAnswersAnyHost } from "./names.store.ts";
import { isOverridden } from "./overrides.store.ts";
import { allProjects, isDecidedLocal, isOrdinary, repositoriesOf } from "./sources.store.ts";

const intervalMs = 30 * 60_000;
const projectsTogether = 250;

export const mirrorAnswersAnyHost: HealthCheck<Store> = {
  name: "mirror-answers-any-host",
  page: "/admin/settings",
  title: "Projects answer for any host",
  severity: "warning",
  description: "An upgraded registry has a mirror, and its projects answer for undeclared hosts.",
  remedy: "Set or change `host_aliases`.",
  intervalMs,
  run: (store) =>
    withSnapshot(store, async (reader) => {
      const who = await whoAnswersAnyHost(reader);
      if (who === "nobody" || !(await hasMirror(reader))) return [];
      const message =
        "If a client uses this registry as the mirror of a host that has no mirror project, any " +
        `${who === "everyone" ? "user" : "administrator"}'s project can replace that host's images.`;
      const remedy =
        "List the names of this registry and of its replication sources with " +
        "`sampan config set host_aliases HOST,HOST`. If the list is complete, repeat one of its hosts.";
      return [{ object: "host_aliases", message, remedy }];
    }),
};

async function hasMirror(reader: Reader): Promise<boolean> {
  for await (const { mirrorHost } of allProjects(reader)) if (mirrorHost !== undefined) return true;
  return false;
}

export const mirrorSharesName: HealthCheck<Store> = {
  name: "mirror-shares-name",
  title: "A project shares a mirror's name",
  severity: "warning",
  description:
    "A project that is private or has images shares its name with the mirror of Docker Hub.",
  remedy: "Make the name local with `sampan project override add`.",
  intervalMs,
  run: (store) =>
    withSnapshot(store, async (reader): Promise<Problem[]> => {
      const mirror = await mirrors.get(reader, dockerHub);
      if (mirror === null) return [];
      const sendsNames = await sendsPrivateNames(reader);
      const problems: Problem[] = [];
      for await (const { name, public: isPublic } of projectsAtRisk(reader)) {
        const sentences = [
          `The project ${name} shares its name with ${dockerHub}/${name}.`,
          "A pull of a repository that it lacks goes there.",
          !isPublic &&
            (sendsNames
              ? "The names of its new repositories are sent there."
              : "It is private, so new repositories are refused."),
        ];
        problems.push({
          object: name,
          page: `/projects/${mirror}/settings`,
          message: sentences.filter(Boolean).join(" "),
          remedy:
            `Unless you use that namespace of Docker Hub, run \`sampan project override add ${name}\`.` +
            (isPublic ? " If you do, add an override for each of the project's repositories." : ""),
        });
        if (problems.length > findingsPerCheckMax) break;
      }
      return problems;
    }),
};

async function* projectsAtRisk(reader: Snapshot): AsyncGenerator<Project> {
  const projects: Project[] = [];
  for await (const project of allProjects(reader)) {
    if (isOrdinary(project) && project.name !== sharedProject) projects.push(project);
  }
  while (projects.length > 0) {
    const page = projects.splice(0, projectsTogether);
    const areAtRisk = await Promise.all(page.map((project) => isAtRisk(reader, project)));
    yield* page.filter((_, index) => areAtRisk[index]);
  }
}

async function isAtRisk(reader: Snapshot, project: Project): Promise<boolean> {
  if (await isDecidedLocal(reader, project.name)) return false;
  if (!project.public) return true;
  for await (const name of repositoriesOf(reader, project.name)) {
    if (!(await isOverridden(reader, name))) return true;
  }
  return false;
}
