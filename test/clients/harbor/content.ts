// Copies the content of a running Harbor, and compares the two registries through their own APIs.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { buildArtifact, content, randomImage, seededRandom } from "@sampan/oci/testing";
import { compareContent, copyContent, surveyContent } from "@sampan/state/harbor";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { expectOk } from "../replication/registry-client.ts";
import {
  artifactDetails,
  connectSides,
  importedFieldsOf,
  type ListedArtifact,
  linesOf,
  prepareProject,
  recordingFile,
  recordReplies,
} from "./content-sides.ts";
import {
  type FilledArtifact,
  fillContent,
  repositoryPath,
  untilPullsWritten,
} from "./fill-content.ts";
import { type Server, type Site, startSampan, uniqueName } from "./servers.ts";

export async function contentChecks(site: Site): Promise<Check[]> {
  const { harbor } = site;
  const sampan = await startSampan(site);
  if (process.env["HARBOR_RECORD"]) await record(site, sampan);
  const project = uniqueName("content");
  const options = { projects: [project] };
  await harbor.api.create("/projects", { project_name: project });
  // Each of the two repositories has more than a page.
  const filled = await fillContent(harbor, {
    ...options,
    artifacts: 288,
    artifactsPerRepository: 144,
  });
  const [repository = "", second = ""] = new Set(filled.map((each) => each.repository));
  const path = repositoryPath(repository);
  const before = await describe(harbor, filled);
  const sides = connectSides(harbor, sampan);
  site.atEnd(sides.close);
  const random = seededRandom(2);
  const image = () => randomImage(random, { layers: 1, layerBytes: 100 });

  const checks: Record<string, () => Promise<void>> = {
    async "is surveyed before its project exists in Sampan"() {
      const { artifacts, absent, bytes, findings } = await surveyContent(sides, options);
      deepEqual([artifacts, absent, findings], [filled.length, filled.length, []]);
      const sizes = new Map(
        filled.flatMap(({ blobs }) => blobs).map((blob) => [blob.digest, blob.bytes.length]),
      );
      const stored = [...sizes.values()].reduce((sum, size) => sum + size);
      // Counting the base layer for every image would give ten times as much.
      ok(bytes >= stored && bytes < 2 * stored, `${bytes} bytes for ${stored}`);
    },
    async "is copied with its times, labels and counts, through a kill of Sampan"() {
      await prepareProject(sampan, project);
      const stop = new AbortController();
      let killed: Promise<void> | undefined;
      const onProgress = ({ copied }: { copied: number }) => {
        if (copied > 100)
          killed ??= sampan
            .kill()
            .then(() => stop.abort())
            .then(sampan.start);
      };
      await rejects(copyContent(sides, { ...options, onProgress, signal: stop.signal }));
      await killed;
      const { copied, findings } = await copyContent(sides, options);
      deepEqual(findings, []);
      ok(copied > 0 && copied < filled.length - 100, `${copied} were copied after the kill`);
      deepEqual((await compareContent(sides, options)).findings, []);
      deepEqual(await describe(sampan, filled), before);
    },
    async "counts none of the import's reads as a pull"() {
      const marker = `${project}/marker`;
      const pulled = image();
      await harbor.registry.push(marker, pulled, "v1");
      await harbor.registry.expectImage(marker, "v1", pulled);
      await untilPullsWritten(harbor, marker, [pulled.manifest.digest]);
      await harbor.api.send("DELETE", repositoryPath(marker));
      deepEqual(await describe(harbor, filled), before);
    },
    ...(harbor.database !== undefined && {
      "selects the same artifacts in a dry run of each retention rule": () =>
        expectSameRetention(site, project),
    }),
    "has nothing that cannot be pulled from Sampan": () => expectPulls(sampan, filled),
    async "is caught up with, except for a tag that was pushed to Sampan"() {
      const [moved, local] = [image(), image()];
      const detached = buildArtifact(
        "text/plain",
        content("text/plain", random.bytes(9)),
        local.manifest,
      );
      await sampan.registry.push(repository, local, "build-0");
      for (const tag of ["v0", "build-0"]) await harbor.registry.push(repository, moved, tag);
      await harbor.registry.push(repository, detached, "detached");
      await harbor.api.send("DELETE", `${path}/artifacts/v8`);
      await harbor.api.send("DELETE", repositoryPath(second));
      const { copied, deleted } = await copyContent(sides, options);
      deepEqual([copied, deleted], [2, 2]);
      await sampan.registry.expectImage(repository, "v0", moved);
      await sampan.registry.expectImage(repository, "build-0", local);
      await sampan.registry.expectImage(repository, "detached", detached);
      deepEqual(linesOf(await compareContent(sides, options)), [
        `conflict tag ${repository}:build-0`,
      ]);
    },
    async "is listed in full while it deletes from an earlier page"() {
      const { artifacts } = await surveyContent(sides, options);
      let deleted: Promise<unknown> | undefined;
      const send: typeof sides.harbor.api.send = async (method, target) => {
        const response = await sides.harbor.api.send(method, target);
        if (target.includes("/artifacts?"))
          deleted ??= harbor.api.send("DELETE", `${path}/artifacts/dev-8`);
        await deleted;
        return response;
      };
      const deleting = { ...sides.harbor, api: { url: harbor.url, send } };
      equal((await surveyContent({ ...sides, harbor: deleting }, options)).artifacts, artifacts);
    },
    async "has what its pull policy denies reported, and copied once the policy is off"() {
      const requireSignature = ({ api }: Server, value: string) =>
        api.send("PUT", `/projects/${project}`, {
          metadata: { enable_content_trust_cosign: value },
        });
      await harbor.registry.push(repository, image(), "unsigned");
      for (const server of [harbor, sampan]) await requireSignature(server, "true");
      const missing = (await copyContent(sides, options)).findings.filter(
        ({ type }) => type === "missing",
      );
      await requireSignature(harbor, "false");
      equal(missing.length, 1);
      match(missing[0]?.message ?? "", /pull policy denies it/);
      equal((await copyContent(sides, options)).copied, 1);
    },
  };
  return Object.entries(checks).map(([name, run]) => ({ name, run }));
}

export async function expectPulls(sampan: Server, filled: readonly FilledArtifact[]) {
  for (const { repository: name, manifest, blobs } of filled) {
    for (const each of [manifest, ...blobs]) {
      const kind = each === manifest ? "manifests" : "blobs";
      const response = await expectOk(
        sampan.registry.request("GET", `/v2/${name}/${kind}/${each.digest}`),
      );
      ok(Buffer.from(await response.arrayBuffer()).equals(each.bytes), response.url);
    }
  }
}

async function describe({ api }: Server, filled: readonly FilledArtifact[]): Promise<unknown[]> {
  const described: unknown[] = [];
  for (const repository of new Set(filled.map((each) => each.repository))) {
    const found = await api.read<Record<string, unknown>>(repositoryPath(repository));
    described.push(
      ["description", "pull_count", "artifact_count", "creation_time"].map((key) => found[key]),
    );
  }
  for (const { repository, manifest } of filled) {
    const path = `${repositoryPath(repository)}/artifacts/${manifest.digest}?${artifactDetails}`;
    described.push(importedFieldsOf(await api.read<ListedArtifact>(path)));
  }
  return described;
}

async function expectSameRetention(site: Site, project: string): Promise<void> {
  const { harbor } = site;
  // After a crash, Sampan's rules keep what a lost pull might retain.
  const fresh = await startSampan(site, "fresh");
  await prepareProject(fresh, project);
  const pair = connectSides(harbor, fresh);
  await copyContent(pair, { projects: [project] }).finally(pair.close);
  const rules = {
    latestPushedK: 20,
    latestPulledN: 10,
    nDaysSinceLastPush: 30,
    nDaysSinceLastPull: 20,
  };
  for (const [template, amount] of Object.entries(rules)) {
    const expected = await dryRun(harbor, project, template, amount);
    ok(["DEL", "RETAIN"].every((verdict) => expected.some((row) => row.endsWith(verdict))));
    deepEqual(
      { [template]: await dryRun(fresh, project, template, amount) },
      { [template]: expected },
    );
  }
}

async function dryRun(
  { api }: Server,
  project: string,
  template: string,
  amount: number,
): Promise<string[]> {
  type Project = { project_id: number; metadata: { retention_id?: string } };
  const { project_id, metadata } = await api.read<Project>(`/projects/${project}`);
  const all = { kind: "doublestar", pattern: "**" };
  const rule = {
    action: "retain",
    template,
    params: { [template]: amount },
    tag_selectors: [{ ...all, decoration: "matches", extras: '{"untagged":true}' }],
    scope_selectors: { repository: [{ ...all, decoration: "repoMatches" }] },
  };
  const trigger = { kind: "Schedule", settings: { cron: "" } };
  const policy = {
    algorithm: "or",
    rules: [rule],
    trigger,
    scope: { level: "project", ref: project_id },
  };
  const id = metadata.retention_id ?? (await api.create("/retentions", policy));
  await api.send("PUT", `/retentions/${id}`, policy);
  return retentionVerdicts(api, id);
}

/** Makes a dry run of the policy, and returns the digest and the verdict of each row in its logs. */
export async function retentionVerdicts(
  api: Server["api"],
  id: number | string,
): Promise<string[]> {
  const executions = `/retentions/${id}/executions`;
  const execution = await api.create(executions, { dry_run: true });
  const readStatus = async () => {
    const listed = await api.read<{ id: number; status: string }[]>(executions);
    return listed.find((each) => each.id === execution)?.status;
  };
  await waitFor("the dry run", readStatus, {
    until: (status) => status.startsWith("Succe"),
    pollMs: 500,
  });
  const rows: string[] = [];
  for (const task of await api.read<{ id: number }[]>(
    `${executions}/${execution}/tasks?page_size=100`,
  )) {
    const log = await (await api.send("GET", `${executions}/${execution}/tasks/${task.id}`)).text();
    for (const [, digest, verdict] of log.matchAll(/(sha256:\w+) .* ([A-Z]+) +[|│]$/gm))
      rows.push(`${digest} ${verdict}`);
  }
  return rows.sort();
}

/** Records the replies that content.test.ts replays. The project is called `shop` in them. */
async function record({ harbor }: Site, sampan: Server): Promise<void> {
  const project = uniqueName("recorded");
  await harbor.api.create("/projects", { project_name: project });
  await fillContent(harbor, { projects: [project], artifacts: 12, layerBytes: 1 });
  await prepareProject(sampan, project);
  const lines = await recordReplies(harbor, async (recorder) => {
    const sides = connectSides(recorder, sampan);
    try {
      // The recorder's reads count as pulls, so the lists are recorded first.
      for (const pass of [surveyContent, copyContent]) await pass(sides, { projects: [project] });
    } finally {
      await sides.close();
    }
  });
  await writeFile(recordingFile, lines.replaceAll(project, "shop"));
}
