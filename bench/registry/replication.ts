// `npm run bench -- replication`: a push policy and `skopeo sync` take turns at copying from one
// Sampan to a new, empty Sampan. It also measures how long an event-based policy takes after a push.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { buildImage, randomImage, randomLayer, seededRandom } from "@sampan/oci/testing";
import { startRelay } from "#clients/relay";
import {
  createManagementClient,
  type ManagementClient,
  type PolicyOptions,
} from "#clients/replication/management-client";
import {
  createRegistryClient,
  type Image,
  type RegistryClient,
} from "#clients/replication/registry-client";
import { run } from "#harness/command";
import { waitFor } from "#harness/wait";
import { createSampan } from "../contenders/sampan.ts";
import { childrenCpuSeconds, type Running } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, median, type Row, row } from "../harness/result.ts";
import { eachAtOnce } from "./requests.ts";
import { skopeoMissing } from "./skopeo.ts";

const MiB = 1024 * 1024;
const tagsPerRepository = 10;
const smallLayerBytes = 10_000;
const largeLayerCount = 8;
const pushesPerRound = 10;
const delayLimitMs = 2_000;
const delayTimeoutMs = 60_000;

const copiers = ["sampan", "skopeo sync"] as const;
type Copier = (typeof copiers)[number];

interface Site {
  readonly server: Running;
  readonly host: string;
  readonly registry: RegistryClient;
  readonly api: ManagementClient;
}

interface Setup {
  readonly options: BenchOptions;
  readonly directory: string;
  readonly source: Site;
}

/** The images of one copy. They are all the images of `project` whose tags match `tags`. */
interface Selection {
  readonly project: string;
  readonly tags: string;
  readonly images: readonly { repository: string; tag: string; digest: string }[];
}

interface Sample {
  readonly seconds: number;
  /** Of the source, the target and skopeo together. */
  readonly cpuSeconds: number;
}

export async function benchReplication(options: BenchOptions): Promise<Row[]> {
  const missing = skopeoMissing();
  if (missing !== null) throw new BenchRefusal(missing);
  const workloads = Object.entries({
    small: smallImages,
    large: largeImage,
    delay: delayAfterPush,
  });
  const chosen = workloads.filter(([name]) => name.includes(options.only));
  if (chosen.length === 0) throw new BenchRefusal("--only must be small, large or delay");
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  try {
    return await withSite(directory, async (source) => {
      const rows: Row[] = [];
      for (const [, measure] of chosen)
        rows.push(...(await measure({ options, directory, source })));
      return rows;
    });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function smallImages(setup: Setup): Promise<Row[]> {
  const count = setup.options.replication.smallImages;
  const project = "small";
  await setup.source.api.send("POST", "/projects", { project_name: project });
  const images: Selection["images"][number][] = [];
  await eachAtOnce(count, 8, async (index) => {
    const repository = `${project}/app-${Math.floor(index / tagsPerRepository)}`;
    const tag = `v${index % tagsPerRepository}`;
    const image = smallImage(index);
    await setup.source.registry.push(repository, image, tag);
    images.push({ repository, tag, digest: image.manifest.digest });
  });
  const samples = await takeTurns(setup, project, (copier, target) =>
    copy(setup, copier, { project, tags: "**", images }, target),
  );
  return timeRows(`first copy of ${count.toLocaleString("en")} small images`, samples);
}

async function largeImage(setup: Setup): Promise<Row[]> {
  const { rounds, replication } = setup.options;
  const project = "large";
  const repository = `${project}/app`;
  await setup.source.api.send("POST", "/projects", { project_name: project });
  const push = async (image: Image, tag: string): Promise<Selection> => {
    await setup.source.registry.push(repository, image, tag);
    return { project, tags: tag, images: [{ repository, tag, digest: image.manifest.digest }] };
  };
  const random = seededRandom(1);
  const layerMiB = replication.largeImageMiB / largeLayerCount;
  const layerBytes = layerMiB * MiB;
  const image = randomImage(random, { layers: largeLayerCount, layerBytes });
  const first = await push(image, "v1");
  const changedLayer = randomLayer(random, { layerBytes });
  const second = await push(buildImage([...image.layers.slice(0, -1), changedLayer]), "v2");

  const samples = await takeTurns(setup, project, async (copier, target) => {
    const sample = await copy(setup, copier, first, target);
    // The relay counts the bytes. It costs CPU time, so the timed copy does not use it.
    const relay = await startRelay({ to: () => target.host, records: false });
    try {
      await copy(setup, copier, second, { ...target, host: relay.address });
      return { ...sample, updateMiB: relay.requestedBytes / MiB };
    } finally {
      await relay.close();
    }
  });
  const work = `next version, with one changed layer of ${layerMiB} MiB`;
  const update = { work, unit: "MiB sent", better: "less", rounds } as const;
  const sent = (copier: Copier) => samples[copier].map((sample) => sample.updateMiB);
  const limit = { name: "limit", figures: [changedLayer.bytes.length / MiB] };
  return [
    ...timeRows(`first copy of one image of ${replication.largeImageMiB} MiB`, samples),
    row(update, sent("sampan"), { name: "skopeo sync", figures: sent("skopeo sync") }),
    // The config, the manifest and the HTTP headers may add 1%.
    row({ ...update, bar: 0.99 }, sent("sampan"), limit),
  ];
}

/** The time from the response to a push until the target resolves the tag. */
async function delayAfterPush({ options, directory, source }: Setup): Promise<Row[]> {
  const { rounds } = options;
  const project = "delay";
  const repository = `${project}/app`;
  const delaysMs: number[] = [];
  await withSite(directory, async (target) => {
    for (const site of [source, target]) {
      await site.api.send("POST", "/projects", { project_name: project });
    }
    await addPushPolicy(source, target, { repositories: repository, trigger: "event_based" });
    for (let index = 0; index < rounds * pushesPerRound; index++) {
      // Uneven pauses keep the pushes out of step with any timer in the registry.
      await setTimeout((index * 137) % 500);
      const image = smallImage(index);
      await source.registry.push(repository, image, `v${index}`);
      const startMs = performance.now();
      await waitFor("a push to arrive", () => target.registry.resolve(repository, `v${index}`), {
        timeoutMs: delayTimeoutMs,
        pollMs: 10,
      });
      delaysMs.push(performance.now() - startMs);
      await target.registry.expectImage(repository, `v${index}`, image);
    }
  });
  const work = "from the push of a small image until the target has it";
  const what = { work, better: "less", bar: 1, rounds } as const;
  const limit = { name: "limit", figures: [delayLimitMs] };
  return [
    row({ ...what, unit: "ms, median" }, [median(delaysMs)], limit),
    row({ ...what, unit: "ms, slowest" }, [Math.max(...delaysMs)], limit),
  ];
}

function smallImage(index: number): Image {
  return randomImage(seededRandom(1_000 + index), { layers: 1, layerBytes: smallLayerBytes });
}

/** Gives each copier a new target with an empty project in each round, and alternates their order. */
async function takeTurns<T>(
  { options, directory }: Setup,
  project: string,
  measure: (copier: Copier, target: Site) => Promise<T>,
): Promise<Record<Copier, T[]>> {
  const samples: Record<Copier, T[]> = { sampan: [], "skopeo sync": [] };
  for (let round = 0; round < options.rounds; round++) {
    for (const copier of round % 2 === 0 ? copiers : [...copiers].reverse()) {
      await withSite(directory, async (target) => {
        await target.api.send("POST", "/projects", { project_name: project });
        samples[copier].push(await measure(copier, target));
      });
    }
  }
  return samples;
}

/** Times one copy, and then checks the digest of every tag at the target. */
async function copy(
  setup: Setup,
  copier: Copier,
  selection: Selection,
  target: Site,
): Promise<Sample> {
  const prepare = copier === "sampan" ? preparePolicy : prepareSkopeo;
  const start = await prepare(setup, selection, target);
  const cpuSeconds = () =>
    setup.source.server.cpuSeconds() + target.server.cpuSeconds() + childrenCpuSeconds();
  const cpuBefore = cpuSeconds();
  const startMs = performance.now();
  await start();
  const seconds = (performance.now() - startMs) / 1000;
  const sample = { seconds, cpuSeconds: cpuSeconds() - cpuBefore };
  await eachAtOnce(selection.images.length, 8, async (index) => {
    const { repository = "", tag = "", digest } = selection.images[index] ?? {};
    const found = await target.registry.resolve(repository, tag);
    if (found !== digest) throw new Error(`${copier} copied ${repository}:${tag} as ${found}`);
  });
  return sample;
}

type Start = () => Promise<unknown>;

async function preparePolicy({ source }: Setup, from: Selection, target: Site): Promise<Start> {
  const filters = { repositories: `${from.project}/**`, tags: from.tags };
  const policy = await addPushPolicy(source, target, { ...filters, trigger: "manual" });
  return () => source.api.replicate(policy);
}

/** One skopeo process copies everything. It is given the tags, so it does not have to list them. */
async function prepareSkopeo(setup: Setup, from: Selection, target: Site): Promise<Start> {
  const images: Record<string, string[]> = {};
  for (const { repository, tag } of from.images) {
    images[repository] = [...(images[repository] ?? []), tag];
  }
  const file = join(setup.directory, "sync.yaml");
  writeFileSync(file, JSON.stringify({ [setup.source.host]: { images, "tls-verify": false } }));
  const options = ["--src=yaml", "--dest=docker", "--dest-tls-verify=false", "--preserve-digests"];
  return () => run("skopeo", ["sync", ...options, file, `${target.host}/${from.project}`]);
}

async function addPushPolicy(
  source: Site,
  { host }: Site,
  policy: Pick<PolicyOptions, "repositories" | "tags" | "trigger">,
): Promise<number> {
  const name = `target-${host.split(":")[1]}`;
  const endpoint = await source.api.addEndpoint({ name, host, type: "harbor", login: null });
  return await source.api.addPolicy({ ...policy, name, endpoint, direction: "push" });
}

function timeRows(work: string, samples: Record<Copier, Sample[]>): Row[] {
  const figures = (copier: Copier, field: keyof Sample) =>
    samples[copier].map((sample) => sample[field]);
  const compare = (field: keyof Sample, unit: string, bar: number | null) =>
    row(
      { work, unit, bar, better: "less", rounds: samples.sampan.length },
      figures("sampan", field),
      { name: "skopeo sync", figures: figures("skopeo sync", field) },
    );
  return [compare("seconds", "s", 1), compare("cpuSeconds", "CPU s, all processes", null)];
}

/** Runs `use` with a new Sampan, and then deletes the Sampan's data. */
async function withSite<T>(parent: string, use: (site: Site) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(parent, "site-"));
  const settings = { SAMPAN_ADVISORY_FEED: "off", SAMPAN_SUPERNODE_LISTEN: "off" };
  const server = await createSampan("none", settings).start(directory);
  try {
    const registry = createRegistryClient(server.url, null);
    const api = createManagementClient(registry);
    return await use({ server, host: new URL(server.url).host, registry, api });
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}
