// Pushes the content of an installation. `main` has many repositories, `main/app` many artifacts, and
// `main/app:v1` many tags, referrers and nodes.

import { gzipSync } from "node:zlib";
import { layerVersions } from "@sampan/delta/testing";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { changesOf, type Digest, mediaTypes, nodeImagesOf } from "@sampan/oci/model";
import {
  buildArtifact,
  buildImage,
  buildIndex,
  buildModel,
  type Content,
  content,
  descriptorOf,
  type TestImage,
  tarArchive,
} from "@sampan/oci/testing";
import { npmLayer } from "@sampan/scanner/testing";
import { type Client, callApi, eachAtOnce } from "../registry/requests.ts";
import { itemsOfList } from "./seed-settings.ts";

/** The digests that calls name. */
export interface Images {
  /** The manifest of `main/app:v1`. */
  readonly digest: string;
  /** Two versions of a layer in `main/app`, between which the registry makes a delta. */
  readonly layer: string;
  readonly baseLayer: string;
}

const atOnce = 8;
const deltaLayerBytes = 1_200_000;
const containersOfNode = 5;

export async function seedImages(client: Client, scale: number): Promise<Images> {
  const times = (count: number, work: (at: number) => Promise<unknown>) =>
    eachAtOnce(count * scale, atOnce, work);
  const base = npmLayer("base", "1.0.0");
  const digests: Digest[] = [];
  const pushApp = async (name: string) => {
    const image = buildImage([base], { command: [name] });
    await pushImage(client, name, image);
    digests.push(image.manifest.digest);
    return image;
  };

  const app = await pushApp("main/app:v1");
  await times(2, (at) => putManifest(client, `main/app:v1-${at}`, app.manifest));
  await times(2, (at) => {
    const note = content("text/plain", Buffer.from(`note ${at}`));
    const referrer = buildArtifact("application/vnd.example.note", note, app.manifest);
    return pushImage(client, `main/app:${referrer.manifest.digest}`, referrer);
  });
  await times(itemsOfList, async (at) => {
    const { manifest } = await pushApp(`main/app:1.0.${at}`);
    await putManifest(client, "main/app:latest", manifest);
  });
  await times(itemsOfList, (at) => pushApp(`main/service-${at}:v1`));
  await times(itemsOfList, (at) => pushApp(`project-${at}/app:v1`));
  await times(2, (at) => pushChart(client, `1.0.${at}`));

  await pushImage(client, "main/model:v1", buildModel("modelpack"));
  const sbom = { scan_type: "sbom" };
  await callApi(client, "POST", "projects/main/repositories/app/artifacts/v1/scan", sbom);

  const platforms: TestImage[] = [];
  await times(2, async (at) => {
    const image = buildImage([base], { platform: { architecture: `arch${at}`, os: "linux" } });
    await pushImage(client, `main/multi:${image.manifest.digest}`, image);
    platforms.push(image);
  });
  await putManifest(client, "main/multi:v1", buildIndex(platforms).manifest);

  const layers = layerVersions(createSimulatedWorld(1).env.random, deltaLayerBytes, 2).map((gzip) =>
    content(mediaTypes.ociLayerGzip, gzip),
  );
  for (const [at, layer] of layers.entries()) {
    await pushImage(
      client,
      `main/app:large-${at}`,
      buildImage([{ ...layer, diffId: layer.digest }]),
    );
  }

  // The reports of one source conflict with each other.
  await eachAtOnce(itemsOfList * scale, 1, (node) => {
    // Every node runs `main/app:v1`, and all of them together a third of the images.
    const containers = Array.from({ length: containersOfNode }, (_, at) => ({
      digest: digests[at === 0 ? 0 : (3 * (node + at)) % digests.length] as Digest,
      image: "registry.example.com/main/app:v1",
      name: `team/pod-${node}-${at}/app`,
    }));
    const name = `node-${node}`;
    const reports = [{ node: name, name, ...changesOf(null, nodeImagesOf(containers)) }];
    return callApi(client, "POST", "running/reports", { reports });
  });

  const pushExtra = async (name: string) => {
    await pushImage(client, name, buildImage([base], { command: [name] }));
    return name;
  };
  await times(2, async (at) => {
    const image = await pushExtra(`main/leaked:${at}`);
    await callApi(client, "POST", "system/blocks", { image, reason: "a leaked key" });
  });
  await times(itemsOfList, (at) => pushExtra(`main/old:${at}`));
  await callApi(client, "DELETE", "projects/main/repositories/old");
  await times(2, async (at) => {
    await callApi(client, "POST", "projects", { project_name: `former-${at}` });
    await pushExtra(`former-${at}/app:v1`);
    await callApi(client, "DELETE", `projects/former-${at}?recursive=true`);
  });
  const [baseLayer = "", layer = ""] = layers.map(({ digest }) => digest);
  return { digest: app.manifest.digest, layer, baseLayer };
}

type Pushed = Pick<TestImage, "config" | "manifest"> & { readonly layers: readonly Content[] };

/** `name` is `REPOSITORY:REFERENCE`. */
async function pushImage(client: Client, name: string, image: Pushed): Promise<void> {
  const [repository] = name.split(":");
  for (const { digest, bytes } of [image.config, ...image.layers]) {
    await client.send("POST", `/v2/${repository}/blobs/uploads/?digest=${digest}`, { body: bytes });
  }
  await putManifest(client, name, image.manifest);
}

async function putManifest(client: Client, name: string, manifest: Content): Promise<void> {
  await client.send("PUT", `/v2/${name.replace(":", "/manifests/")}`, {
    headers: { "Content-Type": manifest.mediaType },
    body: manifest.bytes,
  });
}

function pushChart(client: Client, version: string): Promise<void> {
  const json = (value: object) => Buffer.from(JSON.stringify(value));
  const chart = json({ apiVersion: "v2", name: "chart", version });
  const config = content("application/vnd.cncf.helm.config.v1+json", chart);
  const archive = gzipSync(tarArchive([{ type: "file", path: "chart/Chart.yaml", bytes: chart }]));
  const layer = content("application/vnd.cncf.helm.chart.content.v1.tar+gzip", archive);
  const mediaType = mediaTypes.ociManifest;
  const fields = { config: descriptorOf(config), layers: [descriptorOf(layer)] };
  const manifest = content(mediaType, json({ schemaVersion: 2, mediaType, ...fields }));
  return pushImage(client, `main/chart:${version}`, { config, layers: [layer], manifest });
}
