// The registries and images that the replication checks share. Each check uses its own project.

import { deepEqual } from "node:assert/strict";
import {
  buildArtifact,
  content,
  randomImage,
  randomIndex,
  seededRandom,
  type TestImage,
  type TestIndex,
} from "@sampan/oci/testing";
import { eventually } from "../../harness/wait.ts";
import type { Bench } from "../client.ts";
import { administrator } from "../registry/registry-under-test.ts";
import type { Image } from "./registry-client.ts";
import { type Server, type Site, startDistribution, startSite } from "./sites.ts";

type Reachable = Pick<Server, "name" | "registry">;

export interface Fixture {
  readonly bench: Bench;
  readonly east: Site;
  readonly west: Site;
  readonly distribution: Server;
  /** The IDs of the registry endpoints. */
  readonly endpoints: {
    readonly eastToWest: number;
    readonly westToEast: number;
    readonly eastToDistribution: number;
    readonly westToDistribution: number;
  };
  /** Returns a new image with one layer. */
  image(layerBytes?: number): TestImage;
  release(): Release;
}

/** An index of two platforms, with an accessory of each kind. */
export interface Release {
  readonly index: TestIndex;
  /** Names the index as its subject. */
  readonly sbom: TestImage;
  /** Attached only by its tag, as cosign 2 does. */
  readonly signature: TestImage;
}

export async function startFixture(bench: Bench): Promise<Fixture> {
  const starts = [startSite(bench, "east"), startSite(bench, "west")] as const;
  // If one fails, the other must still register its cleanup before the cleanups run.
  await Promise.allSettled(starts);
  const [east, west] = await Promise.all(starts);
  const distribution = await startDistribution(bench);
  const linkSites = (from: Site, { name, host }: Site) =>
    from.api.addEndpoint({ name, host, type: "harbor", login: administrator });
  const linkDistribution = (from: Site, { name, host }: Server) =>
    from.api.addEndpoint({ name, host, type: "docker-registry", login: null });
  const random = seededRandom(1);
  const image = (layerBytes = 2000) => randomImage(random, { layers: 1, layerBytes });
  return {
    bench,
    east,
    west,
    distribution,
    endpoints: {
      eastToWest: await linkSites(east, west),
      westToEast: await linkSites(west, east),
      eastToDistribution: await linkDistribution(east, distribution),
      westToDistribution: await linkDistribution(west, distribution),
    },
    image,
    release() {
      const index = randomIndex(random, 2, { layers: 2, layerBytes: 2000 });
      const type = "application/spdx+json";
      const document = content(type, Buffer.from(JSON.stringify({ name: index.manifest.digest })));
      return { index, sbom: buildArtifact(type, document, index.manifest), signature: image() };
    },
  };
}

export async function createProject(name: string, ...sites: Pick<Site, "api">[]): Promise<void> {
  for (const site of sites) await site.api.send("POST", "/projects", { project_name: name });
}

/** Pushes the index with the tag `v1`, and then its accessories. */
export async function pushRelease(
  site: Reachable,
  repository: string,
  release: Release,
): Promise<void> {
  await site.registry.push(repository, release.index, "v1");
  await site.registry.push(repository, release.sbom);
  await site.registry.push(repository, release.signature, `${digestTag(release.index)}.sig`);
}

export async function expectRelease(
  server: Reachable,
  repository: string,
  { index, sbom, signature }: Release,
): Promise<void> {
  const { registry } = server;
  await registry.expectImage(repository, "v1", index);
  await registry.expectImage(repository, sbom.manifest.digest, sbom);
  await registry.expectImage(repository, `${digestTag(index)}.sig`, signature);
  // distribution has no referrers API, so clients read the index that has the digest as its tag.
  const path =
    "api" in server
      ? `/v2/${repository}/referrers/${index.manifest.digest}`
      : `/v2/${repository}/manifests/${digestTag(index)}`;
  const referrers = await registry.listIndex(path);
  deepEqual(
    referrers.filter((digest) => digest !== signature.manifest.digest),
    [sbom.manifest.digest],
  );
}

/** Waits for the tag only. The content must then be complete at once. */
export async function waitForImage(server: Reachable, name: string, image: Image): Promise<void> {
  const [repository = "", tag = ""] = name.split(":");
  await waitForDigest(server, name, image.manifest.digest);
  await server.registry.expectImage(repository, tag, image);
}

/** `name` is `REPOSITORY:TAG`. With a digest of null, waits until the tag is gone. */
export function waitForDigest(
  server: Reachable,
  name: string,
  digest: string | null,
): Promise<void> {
  const [repository = "", tag = ""] = name.split(":");
  return eventually(`${repository}:${tag}`, async () => {
    const found = await server.registry.resolve(repository, tag);
    if (found !== digest) throw new Error(`${name} at ${server.name} is ${found}, not ${digest}`);
  });
}

function digestTag(image: Image): string {
  return image.manifest.digest.replace(":", "-");
}
