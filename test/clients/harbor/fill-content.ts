// Fills a Harbor's projects with artifacts of every kind. The same seed gives the same content.

import { setTimeout } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { Semaphore } from "@sampan/env/async";
import { mediaTypes } from "@sampan/oci/model";
import {
  buildArtifact,
  buildImage,
  buildIndex,
  type Content,
  content,
  descriptorOf,
  randomLayer,
  seededRandom,
  type TestImage,
  tarArchive,
} from "@sampan/oci/testing";
import { run } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import { expectOk } from "../replication/registry-client.ts";
import { contentLabel, importedFieldsOf, type ListedArtifact } from "./content-sides.ts";
import type { Harbor } from "./servers.ts";

export interface FillOptions {
  /** They must exist, and have no pull policy. */
  readonly projects: readonly string[];
  /** The least number of manifests. 16 in a repository cover every kind. */
  readonly artifacts: number;
  readonly seed?: number;
  /** The default is 50. */
  readonly artifactsPerRepository?: number;
  /** The size of each image's own layer. The shared base layer has 16 times as much. */
  readonly layerBytes?: number;
}

export interface FilledArtifact {
  readonly repository: string;
  readonly manifest: Content;
  readonly blobs: readonly Content[];
  readonly tags: readonly string[];
}

type Draft = Omit<FilledArtifact, "repository">;

const repositoriesAtOnce = 4;
const pullsWrittenMsMax = 120_000;

/**
 * Returns once Harbor has stored the pulls. If its database is known, the times are spread over 100
 * days, because Harbor's retention cannot order what happened within one second.
 */
export async function fillContent(harbor: Harbor, options: FillOptions): Promise<FilledArtifact[]> {
  const { projects, artifacts, artifactsPerRepository = 50 } = options;
  const labels: number[] = [];
  for (const project of projects) {
    const { project_id } = await harbor.api.read<{ project_id: number }>(`/projects/${project}`);
    labels.push(await harbor.api.create("/labels", { name: contentLabel, scope: "p", project_id }));
  }
  const kinds = kindsOf(options);
  const count = Math.max(projects.length, Math.ceil(artifacts / artifactsPerRepository));
  const slots = new Semaphore(repositoriesAtOnce);
  const fill = async (index: number) => {
    const owner = index % projects.length;
    const repository = `${projects[owner]}/${index % 2 === 0 ? "group/" : ""}app-${index}`;
    const drafts: Draft[] = [];
    for (let n = 0; drafts.length < artifacts / count; n += 1)
      drafts.push(...(kinds[n % kinds.length]?.(n) ?? []));
    const pulled = await slots.run(1, () =>
      fillRepository(harbor, repository, drafts, labels[owner]),
    );
    await untilPullsWritten(harbor, repository, pulled);
    return drafts.map((draft) => ({ repository, ...draft }));
  };
  const filled = await Promise.all(Array.from({ length: count }, (_, index) => fill(index)));
  if (harbor.database !== undefined) await spreadTimes(harbor.database, projects);
  return filled.flat();
}

export function repositoryPath(repository: string): string {
  const [project, ...rest] = repository.split("/");
  return `/projects/${project}/repositories/${rest.join("%252F")}`;
}

function kindsOf({ seed = 1, layerBytes = 16_384 }: FillOptions): ((n: number) => Draft[])[] {
  const random = seededRandom(seed);
  const base = randomLayer(random, { layerBytes: 16 * layerBytes });
  const image = (architecture = "amd64") =>
    buildImage([base, randomLayer(random, { layerBytes })], {
      platform: { architecture, os: "linux" },
    });
  const document = (type: string) => json(type, { serial: random.int(2 ** 32) });
  const referrer = (type: string, subject: Draft) =>
    draftOf(buildArtifact(type, document(type), subject.manifest));
  return [
    (n) => [draftOf(image(), `v${n}`, `build-${n}`)],
    () => [draftOf(image())],
    (n) => {
      const children = [image(), image("arm64")];
      const index = { manifest: buildIndex(children).manifest, blobs: [], tags: [`v${n}`] };
      return [...children.map((child) => draftOf(child)), index];
    },
    (n) => {
      const signed = draftOf(image(), `v${n}`);
      const tag = `${signed.manifest.digest.replace(":", "-")}.sig`;
      const payload = document("application/vnd.dev.cosign.simplesigning.v1+json");
      return [
        signed,
        assemble(mediaTypes.ociManifest, [json(mediaTypes.ociConfig, {}), payload], tag),
      ];
    },
    (n) => {
      const subject = draftOf(image(), `v${n}`);
      const sbom = referrer("application/spdx+json", subject);
      const signature = referrer("application/vnd.cncf.notary.signature", subject);
      return [
        subject,
        signature,
        sbom,
        referrer("application/vnd.dev.cosign.artifact.sig.v1+json", sbom),
      ];
    },
    (n) => {
      const chart = { apiVersion: "v2", name: "app", version: `1.0.${n}` };
      const config = json("application/vnd.cncf.helm.config.v1+json", chart);
      const archive = gzipSync(
        tarArchive([{ type: "file", path: "app/Chart.yaml", bytes: config.bytes }]),
      );
      const layer = content("application/vnd.cncf.helm.chart.content.v1.tar+gzip", archive);
      return [assemble(mediaTypes.ociManifest, [config, layer], chart.version)];
    },
    (n) => {
      const { config, layers } = image();
      const blobs = [
        { ...config, mediaType: "application/vnd.docker.container.image.v1+json" },
        ...layers.map((each) => ({
          ...each,
          mediaType: "application/vnd.docker.image.rootfs.diff.tar.gzip",
        })),
      ];
      return [assemble(mediaTypes.dockerManifest, blobs, `v${n}`)];
    },
    (n) => {
      const blobs = [
        document("application/vnd.example.config.v1+json"),
        document("application/json"),
      ];
      return [assemble(mediaTypes.ociManifest, blobs, `data-${n}`)];
    },
    (n) => [draftOf(image(), `v${n}`), draftOf(image(), `dev-${n}`)],
  ];
}

function json(mediaType: string, value: object): Content {
  return content(mediaType, Buffer.from(JSON.stringify(value)));
}

function draftOf({ manifest, config, layers }: TestImage, ...tags: string[]): Draft {
  return { manifest, blobs: [config, ...layers], tags };
}

/** The first blob is the config. */
function assemble(mediaType: string, blobs: readonly Content[], tag: string): Draft {
  const [config, ...layers] = blobs.map(descriptorOf);
  return {
    manifest: json(mediaType, { schemaVersion: 2, mediaType, config, layers }),
    blobs,
    tags: [tag],
  };
}

/** Labels every fifth artifact and pulls every third. Returns the pulled tags and digests. */
async function fillRepository(
  { registry, api }: Harbor,
  repository: string,
  drafts: readonly Draft[],
  labelId: number | undefined,
): Promise<string[]> {
  const path = repositoryPath(repository);
  const blobs = new Map(drafts.flatMap((draft) => draft.blobs).map((blob) => [blob.digest, blob]));
  for (const blob of blobs.values()) await registry.pushBlob(repository, blob);
  for (const [index, { manifest, tags }] of drafts.entries()) {
    const parts = { contentType: manifest.mediaType, body: manifest.bytes };
    for (const reference of tags.length > 0 ? tags : [manifest.digest]) {
      await expectOk(registry.request("PUT", `/v2/${repository}/manifests/${reference}`, parts));
    }
    if (index % 5 === 0)
      await api.send("POST", `${path}/artifacts/${manifest.digest}/labels`, { id: labelId });
  }
  await api.send("PUT", path, { description: `# ${repository}\n\nDéjà vu.` });
  const pulled = drafts
    .filter((_, index) => index % 3 === 0)
    .map(({ manifest, tags }) => tags[0] ?? manifest.digest);
  for (const reference of pulled) {
    await expectOk(registry.request("GET", `/v2/${repository}/manifests/${reference}`));
  }
  return pulled;
}

/**
 * Waits for the first pull of each tag or digest. Harbor writes counts and times every 10 seconds,
 * in two loops that drift apart, so a count does not show that the times are written.
 */
export async function untilPullsWritten(
  { api }: Harbor,
  repository: string,
  references: readonly string[],
): Promise<void> {
  const path = repositoryPath(repository);
  const isWritten = async (): Promise<boolean> => {
    const { pull_count = 0 } = await api.read<{ pull_count?: number }>(path);
    if (pull_count < references.length) return false;
    for (const reference of references) {
      const artifact = await api.read<ListedArtifact>(`${path}/artifacts/${reference}`);
      const { times, tags } = importedFieldsOf(artifact);
      const [, pulledMs] = tags[reference] ?? times;
      if (pulledMs === 0) return false;
    }
    return true;
  };
  await waitFor(`Harbor to write the pulls of ${repository}`, isWritten, {
    timeoutMs: pullsWrittenMsMax,
    pollMs: 1_000,
  });
  // Harbor writes the time of an index just after that of its child.
  await setTimeout(1_000);
}

/** An artifact's age falls with its id, and it was pulled at half that age. */
async function spreadTimes(database: string, projects: readonly string[]): Promise<void> {
  const sql = `
    CREATE TEMP TABLE ages AS
      SELECT id, interval '100 days' * cume_dist() OVER (PARTITION BY repository_id ORDER BY id DESC)
        + interval '7 hours' AS age
      FROM artifact WHERE split_part(repository_name, '/', 1) IN ('${projects.join("', '")}');
    UPDATE artifact SET push_time = push_time - age FROM ages WHERE ages.id = artifact.id;
    UPDATE artifact SET pull_time = pull_time - age / 2
      FROM ages WHERE ages.id = artifact.id AND pull_time > 'epoch';
    UPDATE tag SET push_time = push_time - age * 0.9 FROM ages WHERE ages.id = artifact_id;
    UPDATE tag SET pull_time = pull_time - age / 2
      FROM ages WHERE ages.id = artifact_id AND pull_time > 'epoch';`;
  await run("psql", [database, "--command", sql]);
}
