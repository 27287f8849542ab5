// The checks after clients and faults have stopped. Every tag and manifest is pulled before and after
// a last garbage collection, and by then no accessory of a deleted subject may be left.

import type { Store } from "@sampan/kv/txn";
import { brokenInvariants } from "@sampan/registry/meta/invariants";
import type { Count } from "../../count.ts";
import type { RegistryClient } from "../push-pull/client.ts";
import type { GarbageCollection } from "./garbage-collection.ts";
import { type Artifact, graceMs, nameOf, type Repository } from "./model.ts";
import { type Pull, pullArtifact, pullTag } from "./pull.ts";
import { head, manifestPath } from "./push.ts";

export interface FinalCheckDeps {
  readonly repositories: readonly Repository[];
  readonly collection: GarbageCollection;
  readonly store: Store;
  /** False if the wall clock was set back: then a manifest may look too new to be collected. */
  readonly collectsEverything: boolean;
  /** Counts what the checks found, to show that they had something to check. */
  readonly observed: Count;
}

export async function finalCheck(client: RegistryClient, deps: FinalCheckDeps): Promise<string[]> {
  const { repositories, collection, store, observed } = deps;
  const problems = new Set<string>();
  const record = (pull: Pull): void => {
    for (const problem of pull.problems) problems.add(problem);
    if (pull.outcome === "unavailable") problems.add("a pull failed after the faults had stopped");
  };
  const tags = repositories.flatMap((repository) => [...repository.tags.values()]);
  const artifacts = repositories.flatMap((repository) => repository.artifacts);

  for (const tag of tags) record(await pullTag(client, tag));
  await client.env.clock.sleep(graceMs + 1);
  const status = await collection.runToEnd();
  if (status !== "Success") problems.add(`the last garbage collection ended as ${status}`);
  for (const tag of tags) record(await pullTag(client, tag));

  for (const artifact of artifacts) {
    const pull = await pullArtifact(client, artifact);
    record(pull);
    if (pull.outcome === "complete")
      observed.add(`artifacts in the end: complete ${describe(artifact)}`);
    const subject = artifact.attachment?.subject;
    if (subject === undefined || (await head(client, manifestPath(subject))) !== 404) continue;
    if (pull.outcome === "absent")
      observed.add(`artifacts in the end: ${artifact.kind} gone with its subject`);
    else if (deps.collectsEverything && !artifact.attachment?.mayOutliveSubject)
      problems.add(`${nameOf(artifact)} outlives its subject`);
  }

  const deleted = await collection.countDeleted();
  for (let count = 0; count < deleted; count += 1)
    observed.add("artifacts in the end: manifest deleted by garbage collection");
  const snapshot = await store.snapshot();
  const broken = await brokenInvariants(snapshot).finally(() => snapshot.release());
  return [...problems, ...broken];
}

function describe({ kind, foreign, holdsForeign }: Artifact): string {
  if (foreign === null) return kind;
  return `${kind} with ${holdsForeign ? "an uploaded" : "an optional"} foreign layer`;
}
