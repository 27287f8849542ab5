// Builds the demo's images and its Helm chart. An image has a build history and package databases
// that the scanner reads, but it cannot run.

import { createHash } from "node:crypto";
import { mediaTypes } from "@sampan/oci/model";
import {
  buildIndex,
  type Content,
  content,
  descriptorOf,
  type TestImage,
  type TestIndex,
  type TestLayer,
} from "@sampan/oci/testing";
import { type DebianPackage, dpkgStatus, filesLayer, osRelease } from "@sampan/scanner/testing";

export interface ImageSpec {
  readonly name: string;
  readonly version: string;
  readonly runtime: "base" | "node" | "python";
  /** An outdated image has the packages with critical and high findings. */
  readonly isOutdated?: boolean;
  /** More packages for the Node runtime, with their versions. */
  readonly npmPackages?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** One instruction of a Dockerfile, and the layer that it adds. */
interface Step {
  readonly instruction: string;
  readonly layer?: TestLayer;
}

const dayMs = 86_400_000;

export function buildMultiPlatformImage(spec: ImageSpec): TestIndex {
  return buildIndex([buildDemoImage(spec, "amd64"), buildDemoImage(spec, "arm64")]);
}

export function buildDemoImage(spec: ImageSpec, architecture = "amd64"): TestImage {
  const { name, version, runtime, isOutdated = false } = spec;
  const command = { base: ["bash"], node: ["node", "server.js"], python: ["python", "main.py"] };
  const steps: Step[] = [
    { instruction: "ADD rootfs.tar.xz /", layer: baseLayer(isOutdated, architecture) },
  ];
  if (runtime !== "base") {
    const files = { "app/bundle": filler(`${name}:${version}`, 180_000 + name.length * 9_000) };
    steps.push(
      { instruction: "WORKDIR /app" },
      runtime === "node" ? npmStep(spec) : pipStep(isOutdated),
      { instruction: "COPY dist/ /app/", layer: filesLayer(files) },
      { instruction: "EXPOSE 8080" },
    );
  }
  steps.push({ instruction: `CMD ${JSON.stringify(command[runtime])}` });

  const layers = steps.flatMap((step) => step.layer ?? []);
  const created = new Date(Date.now() - (isOutdated ? 90 : 2) * dayMs).toISOString();
  const platform = { architecture, os: "linux" };
  const annotations = {
    "org.opencontainers.image.source": `https://git.example.com/${name}`,
    "org.opencontainers.image.version": version,
    ...spec.annotations,
  };
  const config = jsonContent(mediaTypes.ociConfig, {
    created,
    ...platform,
    config: { Env: ["PATH=/usr/local/bin:/usr/bin"], Cmd: command[runtime], Labels: annotations },
    rootfs: { type: "layers", diff_ids: layers.map((layer) => layer.diffId) },
    history: steps.map((step) => ({
      created,
      created_by: step.instruction,
      ...(step.layer === undefined && { empty_layer: true }),
    })),
  });
  return { config, layers, platform, manifest: manifestOf(config, layers, annotations) };
}

export function buildChart(name: string, version: string): TestImage {
  const description = `A sample chart that deploys the ${name}`;
  const metadata = { apiVersion: "v2", name, version, appVersion: "2.4.1", description };
  const archive = filesLayer({
    [`${name}/Chart.yaml`]: JSON.stringify(metadata),
    [`${name}/README.md`]: `# ${name}

${description}.

| Value | Default | Meaning |
|---|---|---|
| \`replicaCount\` | 2 | The number of pods |
| \`ingress.enabled\` | false | Creates an Ingress |
`,
    [`${name}/values.yaml`]: `replicaCount: 2

image:
  repository: registry.example.com/shop/${name}
  tag: "2.4.1"

ingress:
  enabled: false
  host: shop.example.com
`,
  });
  const layers = [{ ...archive, mediaType: "application/vnd.cncf.helm.chart.content.v1.tar+gzip" }];
  const config = jsonContent("application/vnd.cncf.helm.config.v1+json", metadata);
  const manifest = manifestOf(config, layers, { "org.opencontainers.image.version": version });
  return { config, layers, manifest, platform: { architecture: "amd64", os: "linux" } };
}

function baseLayer(isOutdated: boolean, architecture: string): TestLayer {
  const packages: DebianPackage[] = [
    { name: "libssl3", source: "openssl", version: isOutdated ? "3.0.11-1" : "3.0.15-1" },
    { name: "curl", version: isOutdated ? "7.88.1-10" : "7.88.1-12" },
    { name: "zlib1g", source: "zlib", version: isOutdated ? "1:1.2.13-1" : "1:1.2.13-2" },
    { name: "libc6", source: "glibc", version: isOutdated ? "2.36-9" : "2.36-10" },
    { name: "tar", version: "1.34-1" },
    { name: "bash", version: "5.2.15-2" },
    { name: "perl-base", source: "perl", version: "5.36.0-7" },
    { name: "coreutils", version: "9.1-1" },
    { name: "ca-certificates", version: "20230311" },
    { name: "tzdata", version: "2024a-0" },
  ];
  return filesLayer({
    "etc/os-release": osRelease("debian", "12"),
    "var/lib/dpkg/status": dpkgStatus(packages).replaceAll("amd64", architecture),
    "usr/lib/filler": filler(architecture, 900_000),
  });
}

function npmStep({ isOutdated, npmPackages }: ImageSpec): Step {
  const versions = {
    "sample-templates": isOutdated ? "4.1.3" : "4.2.0",
    "sample-router": isOutdated ? "2.6.0" : "2.9.1",
    "sample-logger": "1.3.2",
    "sample-config": "5.0.0",
    ...npmPackages,
  };
  const files = Object.entries(versions).map(([name, version]) => [
    `app/node_modules/${name}/package.json`,
    JSON.stringify({ name, version, license: "MIT" }),
  ]);
  return { instruction: "RUN npm ci --omit=dev", layer: filesLayer(Object.fromEntries(files)) };
}

function pipStep(isOutdated: boolean): Step {
  const versions = { "sample-tensors": isOutdated ? "2.0.4" : "2.1.0", "sample-images": "9.5.0" };
  const files = Object.entries(versions).map(([name, version]) => [
    `usr/lib/python3/site-packages/${name}.dist-info/METADATA`,
    `Name: ${name}\nVersion: ${version}\n`,
  ]);
  const layer = filesLayer(Object.fromEntries(files));
  return { instruction: "RUN pip install -r requirements.txt", layer };
}

/** Returns bytes that do not compress and depend only on `seed`. */
export function filler(seed: string, size: number): Uint8Array {
  return createHash("shake128", { outputLength: size }).update(seed).digest();
}

function manifestOf(config: Content, layers: readonly Content[], annotations: object): Content {
  return jsonContent(mediaTypes.ociManifest, {
    schemaVersion: 2,
    mediaType: mediaTypes.ociManifest,
    config: descriptorOf(config),
    layers: layers.map(descriptorOf),
    annotations,
  });
}

export function jsonContent(mediaType: string, value: unknown): Content {
  return content(mediaType, Buffer.from(JSON.stringify(value)));
}
