// Finds the images that a container with a substitute digest (`substituteFor`) could be running: those that
// its repository had when the container was first reported. That time is by the registry's own clock, and
// is after the container's start, so no node's clock matters.

import type { Reader } from "@sampan/kv/txn";
import {
  lastComponent,
  parseImageReference,
  type RepositoryName,
  substituteBounds,
} from "@sampan/oci/model";
import {
  findProjects,
  keyAfter,
  oneSnapshot,
  type Project,
  projectOf,
  readable,
  scanPages,
} from "../../base/index.ts";
import {
  describedManifests,
  type ManifestOf,
  type ManifestRecord,
} from "../manifests/manifest-records.ts";
import { presenceOf } from "../manifests/presence.ts";
import { subjectsOf } from "../tags/accessory-tags.ts";
import { type Sighting, type State, stateTables } from "./tables.store.ts";

/** With this many, every image of the repository may be running. */
const substitutesMax = 20_000;

/** The time of the latest first report in each state, or null if the repository has no such container. */
export type Unidentified = Readonly<Record<State, number | null>>;

export async function findUnidentified(
  reader: Reader,
  repository: RepositoryName,
): Promise<Unidentified> {
  const [running, stopped] = await Promise.all([
    latestSighting(reader, repository, "running"),
    latestSighting(reader, repository, "stopped"),
  ]);
  return { running, stopped };
}

/** Returns the states of the containers that could be of this manifest. None is of an accessory. */
export async function possibleStates(
  reader: Reader,
  of: ManifestOf,
  unidentified: Unidentified,
): Promise<State[]> {
  const states = (["running", "stopped"] as const).filter((state) => unidentified[state] !== null);
  if (states.length === 0) return [];
  const [record, subjects] = await Promise.all([
    describedManifests.get(reader, of),
    subjectsOf(reader, of),
  ]);
  if (record === null || subjects.length > 0) return [];
  return states.filter((state) => couldBeRun(record, unidentified[state]));
}

/** `sinceMs` is a field of `Unidentified`. A copy may be older than its arrival, by its push time. */
export function couldBeRun(
  record: Pick<ManifestRecord, "pushedMs" | "presence">,
  sinceMs: number | null,
): boolean {
  return sinceMs !== null && Math.min(record.pushedMs, ...presenceOf(record)) <= sinceMs;
}

async function latestSighting(
  reader: Reader,
  repository: RepositoryName,
  state: State,
): Promise<number | null> {
  const table = stateTables[state];
  const [lowest, highest] = substituteBounds(repository);
  const range = { start: table.key(lowest), end: keyAfter(table.key(highest)) };
  const byName = new Map<string, number>();
  let count = 0;
  for await (const page of scanPages(oneSnapshot(reader), range, { limit: 1_000 })) {
    count += page.length;
    if (count >= substitutesMax) return Number.POSITIVE_INFINITY;
    for (const { value } of page) {
      const { name = "", sinceMs = Number.POSITIVE_INFINITY } =
        readable<Sighting>(value, table.decode) ?? {};
      byName.set(name, Math.max(sinceMs, byName.get(name) ?? 0));
    }
  }
  const byRepository = Map.groupBy(byName, ([name]) => {
    const reference = parseImageReference(name);
    return reference.ok ? reference.value.repository : null;
  });
  const times: number[] = [];
  for (const [pulled, group] of byRepository) {
    if (pulled !== null && !(await mayServe(reader, repository, pulled))) continue;
    times.push(...group.map(([, sinceMs]) => sinceMs));
  }
  return times.length === 0 ? null : Math.max(...times);
}

/** Returns true if a pull of `pulled` could have come from the repository, under any host. */
async function mayServe(
  reader: Reader,
  repository: RepositoryName,
  pulled: RepositoryName,
): Promise<boolean> {
  if (lastComponent(pulled) !== lastComponent(repository)) return false;
  // A runtime's mirror may add a prefix to the path, and a name that goes through an agent has one.
  if (`/${repository}`.endsWith(`/${pulled}`) || pulled.endsWith(`/${repository}`)) return true;
  const projectWith = async (name: RepositoryName): Promise<Project | undefined> =>
    (await findProjects(reader, [projectOf(name) ?? []].flat()))[0];
  const own = await projectWith(repository);
  if (own === undefined || own.registryId !== undefined) return true;
  return (await projectWith(pulled))?.virtualOf?.some(({ id }) => id === own.id) === true;
}
