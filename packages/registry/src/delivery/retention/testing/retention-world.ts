// Helpers for the tests of retention: rules as a client sends them, and pushes at a chosen time.

import assert from "node:assert/strict";
import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { JobLog } from "../../../base/jobs/job-log.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import {
  persist,
  type TestManifest,
  tag,
  uploadBlobs,
  value,
} from "../../../base/meta/testing/meta-world.ts";
import type { ApiRetentionRule } from "../../../base/schema/index.ts";
import { findProject } from "../../../base/settings/projects/projects.store.ts";
import { putManifest } from "../../../content/manifests/manifest-push.ts";
import { manifestLinks } from "../../../content/manifests/manifest-records.ts";
import { runExecution } from "../execution.job.ts";
import { savePolicy } from "../policies.ts";
import type { Counts } from "../records.store.ts";
import { bindLabels } from "../rule-labels.store.ts";
import { parseRules } from "../rules.api.ts";

export const library = "library" as ProjectName;
export const dayMs = 24 * 60 * 60 * 1_000;

export function ruleOf(
  template: string,
  amount: unknown,
  { tags = "**", repositories = "**" } = {},
): ApiRetentionRule {
  const kind = "doublestar";
  return {
    action: "retain",
    template,
    params: { [template]: amount },
    tag_selectors: [{ kind, decoration: "matches", pattern: tags }],
    scope_selectors: { repository: [{ kind, decoration: "repoMatches", pattern: repositories }] },
  };
}

export async function pushAt(
  store: Store,
  image: TestManifest,
  at: { repository: RepositoryName; tags: readonly string[]; nowMs: number },
): Promise<void> {
  const { digest, manifest, bytes } = image;
  await uploadBlobs(store, at.repository, image.blobs);
  const content = { type: "inline", bytes } as const;
  const push = { ...at, tags: at.tags.map(tag), digest, manifest, bytes: bytes.length, content };
  value(await persist(() => putManifest(store, { ...push, actor: "tester" })));
}

export function exists(store: Store, repository: RepositoryName, { digest }: TestManifest) {
  return withSnapshot(store, async (at) => await manifestLinks.has(at, { repository, digest }));
}

/** Creates or replaces the policy of the project `library`. Its id is 1. */
export async function setPolicy(
  { env, calm }: { readonly env: Env; readonly calm: Store },
  given: readonly ApiRetentionRule[],
  { unit = "artifact", cron = "" }: { unit?: "artifact" | "tag"; cron?: string } = {},
): Promise<void> {
  const project = await withSnapshot(calm, (reader) => findProject(reader, library));
  assert.ok(project !== null);
  const id = project.metadata["retention_id"] === undefined ? null : 1;
  const change = { id, projectId: project.id, rules: value(parseRules(given)), unit, cron };
  const rules = await withSnapshot(calm, (reader) => bindLabels(reader, change));
  assert.ok(rules.ok);
  value(
    await savePolicy(
      calm,
      { ...change, rules: rules.value },
      { actor: "ann", nowMs: env.clock.now() },
    ),
  );
}

let executions = 0;

/** Runs the first revision of the policy without the job queue. */
export async function runPolicy(
  env: Env,
  given: Partial<Parameters<typeof runExecution>[1]> & { readonly store: Store },
): Promise<Counts | undefined> {
  let counts: Counts | undefined;
  executions += 1;
  const report = (attributes: object) => {
    ({ counts } = attributes as { counts: Counts });
  };
  const context = { env, execution: executions, log: new JobLog(env.clock, 0), report };
  const run = { policy: 1, revision: 1, isDryRun: false, actor: "ann" };
  const localRepository = () => assert.fail("only a rule with an expiry reads content");
  const deps = {
    localRepository,
    graceMs: 0,
    flushPulls: async () => {},
    replicaPulls: async () => null,
  };
  await runExecution(context, { ...run, ...deps, ...given }, new AbortController().signal);
  return counts;
}
