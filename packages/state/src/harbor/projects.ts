// Decides which of Sampan's projects an import may write to. The ledger pairs the ids of both sides,
// because a project that was deleted and created again may belong to other people.

import { type Api, list, send } from "../api.ts";
import type { Document, Project } from "../document/document.ts";
import type { Reading } from "../read.ts";
import type { Report } from "./finding.ts";
import type { Ledger } from "./ledger.ts";
import { adopt, forgetProject, isPublic } from "./merge.ts";
import { fingerprintOf, hashOf, unitsOf } from "./units.ts";

export interface Claims {
  /** The projects that the import may write to. */
  readonly projects: ReadonlySet<string>;
  /** Sampan's other projects. */
  readonly otherProjects: readonly string[];
}

export interface ProjectSides {
  readonly sampan: Api;
  readonly ledger: Ledger;
  /** The id of each of Harbor's projects. */
  readonly harborIds: ReadonlyMap<string, number>;
}

const keyOf = (name: string) => `project/${hashOf(name)}`;
/** The import is about to create the project. */
const pending = "pending";
const mergeWarning =
  "Harbor's members, robots, retention and replication also cover the images that Sampan has there";

/** Returns true if another Harbor was imported into the project too. */
export function isShared(ledger: Ledger, name: string): boolean {
  return ledger.isShared(keyOf(name));
}

/** `merged` names the projects of Sampan that the operator has opened to the import. */
export async function claimProjects(
  { sampan, ledger, harborIds }: ProjectSides,
  { document, facts }: Reading,
  { harbor, merged }: { readonly harbor: Document; readonly merged: readonly string[] },
  report: Report,
): Promise<Claims> {
  const existing = await list(sampan, "GET /projects");
  const claims = new Map([...harborIds.keys()].map((name) => [name, pending]));
  const otherProjects: string[] = [];
  const library = document.projects?.find(isDefaultProject);
  for (const { name, project_id: id, owner_name: owner, repo_count: repositories } of existing) {
    const stored = ledger.get(keyOf(name));
    const harborId = harborIds.get(name);
    const pair = `${harborId ?? stored?.split(":")[0]}:${id}`;
    const isUnused = name === library?.name && !repositories;
    claims.set(name, pair);
    if (stored === pair || (stored === pending && owner === facts.caller && !repositories))
      continue;
    const isInternal = document.projects?.some((each) => each.name === name && each.internal);
    const exposes = (isInternal || isPublic(document, name)) && !isPublic(harbor, name);
    if (harborId !== undefined && (isUnused || (merged.includes(name) && !exposes))) {
      // If only Harbor's project is new, the ledger says which members and robots to withdraw.
      if (!stored?.endsWith(`:${id}`)) await forgetProject(ledger, name);
      if (isUnused) await adopt(ledger, unitsOf({ projects: [library] }));
      else report("changed", `project ${name}`, mergeWarning);
      continue;
    }
    claims.delete(name);
    if (!isUnused) otherProjects.push(name);
    if (harborId !== undefined) report("conflict", `project ${name}`, conflictOf(name, exposes));
  }
  for (const [name, claim] of claims) {
    if (claim === pending && ledger.get(keyOf(name)) !== undefined)
      await forgetProject(ledger, name);
  }
  await ledger.write(Object.fromEntries([...claims].map(([name, claim]) => [keyOf(name), claim])));
  return { projects: new Set(claims.keys()), otherProjects };
}

function conflictOf(name: string, exposes: boolean): string {
  const first = exposes ? "make it private, because it is private in Harbor, and " : "";
  return (
    "Sampan has another project of this name, so nothing of Harbor's is imported; " +
    `to combine them, ${first}add --merge ${name}`
  );
}

function isDefaultProject({ members = [], quota = "unlimited", ...project }: Project): boolean {
  const isUnchanged = fingerprintOf(project) === fingerprintOf({ name: "library", public: true });
  return isUnchanged && quota === "unlimited" && members.every(({ user }) => user === "admin");
}

/** Records the projects that have been `created`, and returns all that can receive content. */
export async function confirmProjects(
  { sampan, ledger, harborIds }: ProjectSides,
  created: ReadonlySet<string>,
): Promise<string[]> {
  const ready: string[] = [];
  for (const { name, project_id: id, metadata } of await list(sampan, "GET /projects")) {
    const harborId = String(harborIds.get(name));
    const pair = `${harborId}:${id}`;
    if (created.has(name)) await ledger.write({ [keyOf(name)]: pair });
    if (ledger.get(keyOf(name)) !== pair) continue;
    ready.push(name);
    // The URLs of Harbor's portal contain this id, and Sampan redirects them.
    if ((metadata as Record<string, string>)["harbor_project_id"] !== harborId) {
      await send(sampan, "PUT /projects/:project", {
        params: { project: name },
        body: { metadata: { harbor_project_id: harborId } },
      });
    }
  }
  const refused = ledger.keys("project/").filter((key) => ledger.get(key) === pending);
  await ledger.write(Object.fromEntries(refused.map((key) => [key, null])));
  return ready;
}
