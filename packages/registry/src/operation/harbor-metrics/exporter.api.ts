// Computes the gauges of Harbor's exporter in the background, so that a scrape never waits for the
// store. Each page has its own snapshot.

import type { Env } from "@sampan/env";
import type { Snapshot, Store } from "@sampan/kv/txn";
import { type Context, listMembers } from "../../access/index.ts";
import {
  inProject,
  listLeases,
  listProjects,
  listSchedules,
  type Project,
  readConfiguration,
  snapshotPerRead,
  withSnapshot,
} from "../../base/index.ts";
import {
  createFormatCache,
  describedManifests,
  type FormatCache,
  listRepositoryNames,
  manifestLinks,
  readModelFormats,
  readPullCounts,
  readQuota,
  sumBlobBytes,
  typeOf,
} from "../../content/index.ts";
import { createStorageTotal } from "../storage/storage-total.api.ts";
import { harborVersionOf } from "../system/system.api.ts";
import { gauges, type Sample } from "./gauges.core.ts";

export type ExporterDeps = Pick<Context, "store" | "jobs" | "version">;

export interface Exporter {
  /** If it fails, the gauges keep their values, and those of the health show a failure. */
  refresh(signal: AbortSignal): Promise<void>;
}

const limit = 500;

export function createExporter(env: Env, deps: ExporterDeps): Exporter {
  const { store } = deps;
  const storage = createStorageTotal(env, () => sumBlobBytes(env, store));
  const formats = createFormatCache();
  const declared = Object.entries(gauges).map(([name, [help, ...labels]]) => ({
    name,
    labels,
    gauge: env.metrics.gauge(`harbor_${name}`, { help, labels }),
  }));

  async function* read(): AsyncGenerator<readonly Sample[]> {
    yield await withSnapshot(store, (reader) => systemSamples(reader, deps, env.clock.now()));
    const { bytes } = await storage.read();
    yield [["statistics_total_storage_consumption", bytes], ...healthSamples(1)];
    const page = { after: null as string | null, limit };
    do {
      const { projects, more } = await withSnapshot(store, (at) => listProjects(at, page));
      for (const project of projects) {
        yield* projectSamples(store, project);
        yield* artifactSamples(store, project, formats);
      }
      page.after = more ? (projects.at(-1)?.name ?? null) : null;
    } while (page.after !== null);
  }

  function publish(samples: readonly Sample[], replaced = declared): void {
    for (const { name, labels, gauge } of replaced) {
      gauge.reset();
      for (const [, value, ...values] of samples.filter((sample) => sample[0] === name)) {
        gauge.set(value, Object.fromEntries(labels.map((label, i) => [label, values[i] ?? ""])));
      }
    }
  }

  async function refresh(signal: AbortSignal): Promise<void> {
    const sums = new Map<string, Sample>();
    for await (const samples of read()) {
      for (const [name, value, ...labels] of samples) {
        const series = [name, ...labels].join();
        sums.set(series, [name, value + (sums.get(series)?.[1] ?? 0), ...labels]);
      }
      // Requests run between two pages.
      await env.clock.sleep(0);
      if (signal.aborted) return;
    }
    publish([...sums.values()]);
  }

  const health = declared.filter(({ name }) => name === "health" || name === "up");
  publish(healthSamples(1), health);
  return {
    refresh: (signal) =>
      refresh(signal).catch((error: unknown) => {
        publish(healthSamples(0), health);
        throw error;
      }),
  };
}

function healthSamples(store: 0 | 1): Sample[] {
  return [
    ["health", store],
    ["up", store, "database"],
    ["up", 1, "core"],
  ];
}

async function systemSamples(
  reader: Snapshot,
  { jobs, version }: ExporterDeps,
  nowMs: number,
): Promise<Sample[]> {
  const { auth_mode: mode, self_registration: isOpen } = await readConfiguration(reader);
  const samples: Sample[] = [
    ["system_info", 1, mode, harborVersionOf(version), String(isOpen)],
    ...(["total", "public", "private"] as const).flatMap((access): Sample[] => [
      [`statistics_${access}_project_amount`, 0],
      [`statistics_${access}_repo_amount`, 0],
    ]),
    ["task_scheduled_total", (await listSchedules(reader)).length],
  ];
  for (const kind of jobs.kinds) {
    const { count, latencyMs } = await jobs.readQueue(reader, kind, nowMs);
    samples.push(["task_queue_size", count, kind], ["task_queue_latency", latencyMs / 1_000, kind]);
  }
  for (const { kind, owner } of await listLeases(reader)) {
    samples.push(["task_concurrency", 1, kind, owner]);
  }
  return samples;
}

async function* projectSamples(store: Store, project: Project): AsyncGenerator<Sample[]> {
  const { name } = project;
  const access = project.public ? "public" : "private";
  const [quota, members] = await withSnapshot(store, (at) =>
    Promise.all([readQuota(at, name), listMembers(at, name)]),
  );
  yield [
    ["project_total", 1, String(project.public)],
    ["statistics_total_project_amount", 1],
    [`statistics_${access}_project_amount`, 1],
    ["project_quota_byte", quota.hardBytes, name],
    ["project_quota_usage_byte", quota.usedBytes, name],
    ["project_member_total", members.length, name],
  ];
  const page = { project: name, after: null as string | null, limit };
  do {
    const { names, more } = await withSnapshot(store, (at) => listRepositoryNames(at, page));
    const pulls = await withSnapshot(store, (at) => readPullCounts(at, names));
    yield [
      ["project_repo_total", names.length, name, String(project.public)],
      ["statistics_total_repo_amount", names.length],
      [`statistics_${access}_repo_amount`, names.length],
      ["artifact_pulled", pulls.reduce((sum, count) => sum + count, 0), name],
    ];
    page.after = more ? (names.at(-1) ?? null) : null;
  } while (page.after !== null);
}

/** Clients choose artifact types, so further types in a project count as UNKNOWN. */
const typesMax = 32;

async function* artifactSamples(
  store: Store,
  project: Project,
  cache: FormatCache,
): AsyncGenerator<Sample[]> {
  const types = new Set<string>();
  const range = inProject(manifestLinks, project.name);
  for await (const rows of describedManifests.pages(snapshotPerRead(store), range, { limit })) {
    const manifests = rows.map(({ id, value }) => ({ ...id, ...value }));
    const formats = await withSnapshot(store, (reader) =>
      readModelFormats(reader, manifests, cache),
    );
    yield manifests.map(({ artifactType }, index) => {
      const type = typeOf(artifactType, formats[index] ?? null);
      if (types.size < typesMax) types.add(type);
      const labels = [project.name, String(project.public), types.has(type) ? type : "UNKNOWN"];
      return ["project_artifact_total", 1, ...labels];
    });
  }
}
