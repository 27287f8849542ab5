// One pass over one repository. Sampan compares each batch of Harbor's artifacts with its own, so a
// pass keeps no state, and an artifact that has not changed costs no request of its own.

import type { RepositoryName } from "@sampan/oci/model";
import {
  type ApiImportedContent,
  type ApiImportStates,
  importedArtifactsMax,
  importedContentSchema,
  importedTagsMax,
} from "@sampan/registry/schema";
import { send } from "../../api.ts";
import { followDeletedReferences } from "./deletions.ts";
import {
  type Artifact,
  BoundedSet,
  type HarborRepository,
  listArtifacts,
  millisecondsOf,
  subjectOf,
} from "./listing.ts";
import type { Project } from "./project.ts";
import type { Run } from "./run.ts";
import { type Destination, type Transfer, transfer } from "./transfer.ts";

/** An artifact with too many tags for one request is split, and only its first part is counted. */
type Part = Artifact & { readonly isFirst: boolean };
type Compared = ApiImportStates["artifacts"][number] & { readonly artifact: Part };

interface Visit extends Destination {
  readonly run: Run;
  readonly project: Project;
  isOutdated: boolean;
  localTags: number;
}

const limits = importedContentSchema.properties;
const descriptionCharsMax = limits.details.properties.description.maxLength;
const labelsMax = limits.artifacts.items.properties.label_ids.maxItems;
const runAgain = "run the import again";

export async function visitRepository(
  run: Run,
  project: Project,
  source: HarborRepository & { readonly name: RepositoryName },
): Promise<void> {
  const repository = source.name;
  const { visit, seen } = await visitArtifacts(run, project, repository);
  const details = await updateDetails(visit, source);
  if (seen.size === 0 && details === "absent") {
    run.report(
      "changed",
      `repository ${repository}`,
      "it is empty, so Sampan creates it at its first push",
    );
  }
  if (visit.localTags > 0) {
    const message = `${visit.localTags} of its tags keep the time of a push to Sampan`;
    run.report("changed", `push times of ${repository}`, message);
  }
  if (run.pass === "compare" && (visit.isOutdated || details === "outdated")) {
    const message = `its times, pull count, labels or description have changed since the copy; ${runAgain}`;
    run.report("changed", `repository ${repository}`, message);
  }
  // An artifact takes its platforms and accessories with it, but Harbor may have kept some of them.
  if (await followDeletedReferences(run, repository, seen))
    await visitArtifacts(run, project, repository);
}

async function visitArtifacts(run: Run, project: Project, repository: RepositoryName) {
  const visit: Visit = {
    run,
    project,
    repository,
    present: new BoundedSet(),
    isOutdated: false,
    localTags: 0,
  };
  const seen = new BoundedSet();
  for await (const artifacts of listArtifacts(run, repository, seen)) {
    for (const batch of batchesOf(artifacts)) await visitBatch(visit, batch);
  }
  return { visit, seen };
}

/** Splits the artifacts into requests. */
function* batchesOf(artifacts: readonly Artifact[]): Generator<Part[]> {
  let batch: Part[] = [];
  let room = importedTagsMax;
  for (const artifact of artifacts) {
    for (let start = 0; start === 0 || start < artifact.tags.length; start += importedTagsMax) {
      const tags = artifact.tags.slice(start, start + importedTagsMax);
      if (tags.length > room || batch.length === importedArtifactsMax) {
        yield batch;
        batch = [];
        room = importedTagsMax;
      }
      batch.push({ ...artifact, tags, isFirst: start === 0 });
      room -= tags.length;
    }
  }
  if (batch.length > 0) yield batch;
}

async function visitBatch(visit: Visit, batch: readonly Part[]): Promise<void> {
  const { run, project } = visit;
  let compared = await updateArtifacts(visit, batch);
  const transfers = compared
    .filter(({ artifact, state }) => artifact.isFirst || state !== "absent")
    .map(transferOf)
    .filter(({ isAbsent, tags }) => isAbsent || tags.length > 0);
  const images = transfers.filter(({ artifact }) => artifact.children.length === 0);
  run.count("absent", transfers.filter(({ isAbsent }) => isAbsent).length);
  if (run.pass !== "copy") {
    const sum = images.reduce((bytes, each) => bytes + (each.isAbsent ? each.artifact.size : 0), 0);
    const bytes = Math.min(sum, project.uncountedBytes);
    project.uncountedBytes -= bytes;
    run.count("bytes", bytes);
  } else if (transfers.length > 0) {
    // The indexes go last, so that their children are read once.
    const indexes = transfers.filter(({ artifact }) => artifact.children.length > 0);
    for (const group of [images, indexes])
      await run.each(group, (each) => transfer(run, visit, each));
    compared = await updateArtifacts(visit, batch);
  }
  for (const each of compared) reportDifferences(visit, each);
}

function transferOf({ artifact, state, tags: states }: Compared): Transfer {
  const tags = artifact.tags.flatMap(({ name, pushed_ms }, index) => {
    const tagVersion = states[index]?.version;
    return tagVersion === undefined
      ? []
      : { tag: name, tagVersion, pushedMs: pushed_ms || tagVersion };
  });
  return { artifact, isAbsent: state === "absent", tags };
}

function reportDifferences(visit: Visit, { artifact, state, tags }: Compared): void {
  const { run, repository } = visit;
  const { digest, labels } = artifact;
  visit.isOutdated ||= state === "outdated";
  if (state === "absent" && artifact.isFirst && run.pass === "compare") {
    run.report("missing", subjectOf(repository, digest), `Sampan does not have it; ${runAgain}`);
  }
  // A survey comes before the labels are created.
  const lacksLabels = state === "conflict" || labelIdsOf(visit, artifact).length < labels.length;
  if (lacksLabels && state !== "absent" && run.pass !== "survey") {
    const names = labels.map(({ name }) => name).join(", ");
    const message = `Sampan lacks one of them, or the artifact would have more than ${labelsMax}: ${names}`;
    run.report("missing", `labels of ${repository}@${digest}`, message);
  }
  for (const [index, { name }] of artifact.tags.entries()) {
    const found = tags[index]?.state;
    if (found === "local") visit.localTags += 1;
    if (found === "conflict") {
      const message =
        `it was pushed to Sampan with another digest; ` +
        `for Harbor's ${digest}, delete the tag in Sampan and ${runAgain}`;
      run.report("conflict", subjectOf(repository, name), message);
    }
    if (found === "absent" && run.pass === "compare") {
      run.report(
        "missing",
        subjectOf(repository, name),
        `its push of ${digest} has not been copied`,
      );
    }
  }
}

function labelIdsOf({ project }: Visit, { labels }: Artifact): number[] {
  return labels.flatMap((label) => project.labelIdOf(label) ?? []).slice(0, labelsMax);
}

async function updateArtifacts(visit: Visit, batch: readonly Part[]): Promise<Compared[]> {
  const artifacts = batch.map((each) => {
    const { digest, pushed_ms, pulled_ms, tags } = each;
    return { digest, pushed_ms, pulled_ms, tags: [...tags], label_ids: labelIdsOf(visit, each) };
  });
  const states = (await update(visit, { artifacts })).artifacts;
  return batch.map((artifact, index) => {
    const found = states[index];
    if (found === undefined) throw new Error(`Sampan did not compare ${artifact.digest}`);
    if (found.state !== "absent") visit.present.add(artifact.digest);
    return { artifact, ...found };
  });
}

async function updateDetails(visit: Visit, source: HarborRepository) {
  const { description: whole = "", pull_count = 0 } = source;
  const subject = `description of ${source.name}`;
  const description = whole.slice(0, descriptionCharsMax);
  if (description !== whole)
    visit.run.report("changed", subject, `it is cut to ${descriptionCharsMax} characters`);
  const created_ms = millisecondsOf(source.creation_time);
  const { details } = await update(visit, { details: { description, pull_count, created_ms } });
  if (details === "conflict")
    visit.run.report("conflict", subject, "it was changed in both registries, and Sampan's stays");
  return details;
}

/** Only a copy writes. The other passes get the same comparison. */
function update({ run, repository }: Visit, content: Partial<ApiImportedContent>) {
  const body = { repository, dry_run: run.pass !== "copy", ...content };
  return send(run.sampan.api, "PUT /system/imported-content", { body });
}
