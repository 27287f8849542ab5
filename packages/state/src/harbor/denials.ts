// Finds the artifacts that Harbor serves and that a pull policy of Sampan denies. The same policy can
// judge differently, because Sampan has another scanner and verifies what a signature signs.

import { IoError } from "@sampan/env";
import { parseDigest, parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import {
  artifactParams,
  artifactRoute,
  repositoryParams,
  repositoryRoute,
} from "@sampan/registry/api";
import type { ApiArtifact } from "@sampan/registry/schema";
import { items, orNull, send } from "../api.ts";
import type { Document } from "../document/document.ts";
import { subjectOf } from "./content/listing.ts";
import { type ContentOptions, type ContentSides, Run } from "./content/run.ts";
import type { Finding } from "./finding.ts";
import { hasPullPolicy } from "./pull-policies.ts";

const artifactsAtOnce = 100;
const tagsShownMax = 5;

/** `current` is Sampan's configuration. Counts no pull on either side. */
export async function findDenials(
  sides: ContentSides,
  current: Document,
  options: ContentOptions,
): Promise<Finding[]> {
  const run = new Run("compare", sides, options);
  const hasMinimum = hasPullPolicy(current.project_minimums?.metadata);
  const imported = new Set(options.projects);
  for (const { name: project, metadata, proxy_cache } of current.projects ?? []) {
    // A request could make Harbor's cache fetch from its upstream.
    if (!imported.has(project) || proxy_cache !== undefined) continue;
    if (!hasMinimum && !hasPullPolicy(metadata)) continue;
    const repositories = items(sides.sampan.api, "GET /projects/:project/repositories", {
      params: { project },
    });
    for await (const { name } of repositories) {
      const repository = parseRepositoryName(name);
      run.count("repositoriesTotal");
      if (repository.ok)
        await run.attempt(`pull policies of ${name}`, () => checkRepository(run, repository.value));
      run.count("repositories");
    }
  }
  return run.result().findings;
}

async function checkRepository(run: Run, repository: RepositoryName): Promise<void> {
  const batch: ApiArtifact[] = [];
  const check = () => run.each(batch.splice(0), (each) => checkArtifact(run, repository, each));
  const params = repositoryParams(repository);
  for await (const artifact of items(run.sampan.api, `GET ${repositoryRoute}/artifacts`, {
    params,
  })) {
    if (batch.push(artifact) === artifactsAtOnce) await check();
  }
  await check();
}

async function checkArtifact(run: Run, repository: RepositoryName, artifact: ApiArtifact) {
  const subject = subjectOf(repository, artifact.digest);
  const digest = parseDigest(artifact.digest);
  run.count("artifacts");
  await run.attempt(subject, async () => {
    const params = artifactParams(repository, artifact.digest);
    const violations = await orNull(
      send(run.sampan.api, `GET ${artifactRoute}/policy-violations`, { params }),
    );
    const reasons = violations?.filter((each) => each.enforced).map((each) => each.reason) ?? [];
    if (reasons.length === 0 || !digest.ok) return;
    const served = await run.harbor.remote
      .repository(repository)
      .headManifest({ type: "digest", digest: digest.value }, run.signal);
    if (!served.ok) {
      // Harbor's own policy denies it, or only Sampan has it.
      if (served.error.status === 412 || served.error.code === "not-found") return;
      throw new IoError(
        "refused",
        `cannot check whether Harbor serves it: ${served.error.message}`,
      );
    }
    const tags = (artifact.tags ?? []).slice(0, tagsShownMax).map(({ name }) => name);
    const start = tags.length === 0 ? "" : `(${tags.join(", ")}) `;
    run.report("denied", subject, start + reasons.join("; "));
  });
}
