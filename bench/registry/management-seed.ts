// Fills a data directory with a large registry, using the push transactions directly and
// concurrently. No server may use the directory meanwhile.

import { performance } from "node:perf_hooks";
import type { Env, Result } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import type { Store } from "@sampan/kv/txn";
import {
  computeDigest,
  type Digest,
  parseManifest,
  type RepositoryName,
  type Tag,
} from "@sampan/oci/model";
import type { BlobStore } from "@sampan/registry/blobs";
import { createFilesystemBlobs } from "@sampan/registry/blobs/filesystem";
import { commitBlob, createProject, type Project, putManifest } from "@sampan/registry/meta";
import { openLocalStore } from "@sampan/server/local-store";
import { manifestType } from "./push.ts";
import { eachAtOnce } from "./requests.ts";

type ProjectName = Project["name"];

export interface Shape {
  readonly projects: number;
  readonly repositoriesOfProject: number;
  readonly artifactsOfRepository: number;
  readonly tagsOfArtifact: number;
  /** The number of artifacts in the extra repository `largeRepository`. */
  readonly artifactsOfLarge: number;
  /** Gives every artifact its own config blob, as real images have. */
  readonly hasOwnConfigs?: boolean;
}

export const largeRepository = "project-000/large";
/** The number of concurrent transactions, which share fsyncs. */
const atOnce = 64;
const cacheBytes = 256 * 1024 * 1024;
const actor = "admin";
/** The push times are a minute apart, counting back from now. */
const pushEveryMs = 60_000;

const numbered = (name: string, index: number) => `${name}-${String(index).padStart(3, "0")}`;
export const projectNamed = (index: number) => numbered("project", index) as ProjectName;
/** Every tenth name contains "service", for the search benchmark. */
export const repositoryNamed = (index: number) =>
  numbered(index % 10 === 0 ? "team/service" : "team/app", index);

interface Seed {
  readonly env: Env;
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly shape: Shape;
  pushes: number;
}

export async function seedRegistry(data: string, shape: Shape): Promise<void> {
  const env = createNodeEnv({ service: "bench", log: { level: "warn", format: "json" } });
  const started = performance.now();
  const directory = { path: data, create: "nothing", version: "bench" } as const;
  const local = await openLocalStore(env, { data: directory, cacheBytes });
  if (!local.ok) throw new Error(local.error);
  const { store } = local.value;
  const blobs = createFilesystemBlobs(env, {
    directory: local.value.directory.blobs,
    pageCacheBytes: Number.MAX_SAFE_INTEGER,
  });
  const seed: Seed = { env, store, blobs, shape, pushes: 0 };
  try {
    await eachAtOnce(shape.projects, atOnce, (index) => seedProject(seed, index));
    const repositories = shape.projects * shape.repositoriesOfProject;
    await eachAtOnce(repositories, atOnce, async (index) => {
      // Consecutive pushes use different projects, to avoid contention.
      const project = projectNamed(index % shape.projects);
      const name = repositoryNamed(Math.floor(index / shape.projects));
      await seedRepository(seed, `${project}/${name}`, shape.artifactsOfRepository);
      if (index % 1_000 === 999)
        console.error(`seeded ${index + 1} of ${repositories} repositories`);
    });
    await seedRepository(seed, largeRepository, shape.artifactsOfLarge);
  } finally {
    await local.value.close();
  }
  const seconds = ((performance.now() - started) / 1000).toFixed(0);
  console.error(`seeded ${seed.pushes.toLocaleString("en")} artifacts in ${seconds} s`);
}

async function seedProject({ env, store }: Seed, index: number): Promise<void> {
  // Two of three are private.
  const settings = { public: index % 3 === 0, actor, nowMs: env.clock.now() };
  await withRetries(() => createProject(store, { name: projectNamed(index), ...settings }));
}

/** All images of a repository share their layer and, unless `hasOwnConfigs`, their config. */
async function seedRepository(seed: Seed, name: string, artifacts: number): Promise<void> {
  const repository = name as RepositoryName;
  const created = new Date(seed.env.clock.now()).toISOString();
  const config = { architecture: "amd64", os: "linux", created, author: name };
  const pushJson = (json: object) => pushBlob(seed, repository, Buffer.from(JSON.stringify(json)));
  const shared = seed.shape.hasOwnConfigs ? null : await pushJson(config);
  const layer = await pushBlob(seed, repository, Buffer.alloc(2_048, name));
  await eachAtOnce(artifacts, atOnce, async (index) => {
    const layers = [shared ?? (await pushJson({ ...config, comment: String(index) })), layer];
    await pushImage(seed, { repository, layers, index });
  });
}

async function pushBlob(seed: Seed, repository: RepositoryName, blob: Buffer): Promise<SeedBlob> {
  const upload = await seed.blobs.create();
  await upload.append(blob);
  await upload.commit();
  const commit = {
    repository,
    digest: computeDigest(blob),
    location: upload.location,
    bytes: blob.length,
    uploadId: null,
    isStored: async () => true,
    nowMs: seed.env.clock.now(),
  };
  await withRetries(() => commitBlob(seed.store, commit));
  return { digest: commit.digest, size: blob.length };
}

interface SeedBlob {
  readonly digest: Digest;
  readonly size: number;
}

interface SeedImage {
  readonly repository: RepositoryName;
  /** The config comes first. */
  readonly layers: readonly SeedBlob[];
  readonly index: number;
}

async function pushImage(seed: Seed, image: SeedImage): Promise<void> {
  const { repository, index } = image;
  const [config, layer] = image.layers;
  const bytes = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: manifestType,
      config: { mediaType: "application/vnd.oci.image.config.v1+json", ...config },
      layers: [{ mediaType: "application/vnd.oci.image.layer.v1.tar+gzip", ...layer }],
      annotations: { "org.opencontainers.image.version": `1.0.${index}` },
    }),
  );
  const manifest = parseManifest(bytes, manifestType);
  if (!manifest.ok) throw new Error("cannot parse a generated manifest");
  const tags = Array.from({ length: seed.shape.tagsOfArtifact }, (_, tag) => {
    return (tag === 0 ? `1.0.${index}` : `1.0.${index}-build.${tag}`) as Tag;
  });
  seed.pushes += 1;
  const push = {
    repository,
    tags,
    digest: computeDigest(bytes),
    manifest: manifest.value,
    bytes: bytes.length,
    content: { type: "inline", bytes } as const,
    actor,
    nowMs: seed.env.clock.now() - seed.pushes * pushEveryMs,
  };
  await withRetries(() => putManifest(seed.store, push));
}

/** Retries on contention, as a client does on a 503. */
async function withRetries(write: () => Promise<Result<unknown, { readonly code: string }>>) {
  for (;;) {
    const written = await write();
    if (written.ok) return;
    if (written.error.code === "contended") continue;
    throw new Error(`seeding failed: ${written.error.code}`);
  }
}
