// Writes FILE.cdx.json, a CycloneDX SBOM, beside each file of the release. Sampan's scanner reads the
// file itself. The build adds what leaves no metadata: native libraries and bundled ones. For the
// npm package it adds the libraries that npm installs, in the versions of the lock file.

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { Readable } from "node:stream";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest } from "@sampan/oci/model";
import { createLayerIndexer, mergeLayers } from "@sampan/scanner/layers";
import type { Inventory } from "@sampan/scanner/model";
import { writeCycloneDx } from "@sampan/scanner/sbom";
import { chartPath } from "./chart.ts";
import { sha256Of } from "./checksums.ts";
import { debPath } from "./deb.ts";
import { imagePath } from "./image.ts";
import { indexedImages, indexPath } from "./image-index.ts";
import { type Descriptor, readBlob, topOf } from "./layout.ts";
import { dependencyGraph, type Library, library, lockedLibraries } from "./libraries.ts";
import { kvClientPath } from "./npm.ts";
import type { NativeComponent, Release } from "./release.ts";
import { sourceDate } from "./tar.ts";

/** The vendor and product under which the NVD lists a component, since no advisory names a conda purl. */
const products: Readonly<Record<string, string>> = {
  "c-ares": "c-ares:c-ares",
  icu: "unicode:international_components_for_unicode",
  libbrotlidec: "google:brotli",
  libnghttp2: "nghttp2:nghttp2",
  libsqlite: "sqlite:sqlite",
  libuv: "libuv:libuv",
  libzlib: "zlib:zlib",
  llhttp: "llhttp:llhttp",
  "lz4-c": "lz4_project:lz4",
  nodejs: "nodejs:node.js",
  openssl: "openssl:openssl",
  snappy: "google:snappy",
  zstd: "facebook:zstandard",
};

/** Builds and describes the archive and the npm package. The other files are described if they exist. */
export async function writeSboms(release: Release): Promise<void> {
  const portalLicenses = join(release.root, "packages/portal/build/assets/licenses.txt");
  const portal = librariesIn(portalLicenses, readFileSync(portalLicenses));
  const bundled = [...release.components, ...partsOfNode(release.staged), ...portal];
  const lock = JSON.parse(readFileSync(join(release.root, "package-lock.json"), "utf8"));
  const tarOf = (path: string) => [readFileSync(path)];
  const files = [
    { path: release.archive, read: tarOf, added: bundled },
    { path: release.npmPackage, read: tarOf, added: [...portal, ...lockedLibraries(lock)] },
    { path: kvClientPath(release), read: tarOf, added: kvClientLibraries(release) },
    {
      path: debPath(release),
      read: (path: string) => [outputOf("dpkg-deb", "--fsys-tarfile", path)],
      added: bundled,
    },
    { path: imagePath(release), read: layersOf, added: bundled },
    // The scanner finds Node and Debian's RocksDB in the cross-built image.
    ...(release.arch === "x64"
      ? [{ path: imagePath(release, "arm64"), read: layersOf, added: portal }]
      : []),
    { path: indexPath(release), read: () => [], added: [] },
    { path: chartPath(release), read: tarOf, added: [] },
  ];
  for (const { path, read, added } of files) {
    if (!existsSync(path)) continue;
    const document = describe(release, path, await scan(read(path)), added);
    writeFileSync(`${path}.cdx.json`, `${JSON.stringify(document, null, 2)}\n`);
  }
}

async function scan(tars: readonly Buffer[]): Promise<Inventory> {
  const indexer = createLayerIndexer(
    createNodeEnv({ service: "release", log: { level: "warn", format: "json" } }),
  );
  try {
    const layers = tars.map(async (tar) => ({
      digest: computeDigest(tar),
      index: await indexer.index(() => Readable.from(tar)),
    }));
    return mergeLayers(await Promise.all(layers));
  } finally {
    await indexer.close();
  }
}

/** Returns the SBOM of the file at `path`. */
export function describe(
  release: Release,
  path: string,
  inventory: Inventory,
  added: readonly Library[],
) {
  const { root, version } = release;
  const name = basename(path);
  const hash = sha256Of(path);
  const subject = { repository: "sampan", digest: `sha256:${hash}`, toolVersion: version };
  // The same file gets the same serial number, as a UUID of version 8.
  const uuid = hash.replace(/(.{8})(.{4})(.{3})(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5");
  const createdMs = sourceDate(root) * 1000;
  const scanned = JSON.parse(writeCycloneDx({ ...subject, uuid, createdMs }, inventory));
  const found: { "bom-ref": string; purl?: string }[] = scanned.components;
  const missing = [...new Map(added.map((each) => [each.purl, each])).values()].filter(
    ({ purl }) => !found.some((each) => each.purl === purl),
  );
  const images = path === indexPath(release) ? indexedImages(release).map(imageComponent) : [];
  const components = [...found, ...missing.map(componentOf), ...images];
  const component = {
    "bom-ref": name,
    type: name.endsWith(".oci.tar") ? "container" : "application",
    name,
    version,
    hashes: [{ alg: "SHA-256", content: hash }],
    licenses: [{ license: { id: "Apache-2.0" } }],
  };
  return {
    ...scanned,
    metadata: { ...scanned.metadata, component },
    components,
    dependencies: dependencyGraph(name, components, added),
    // The scanner's compositions refer to its own top component, which `component` replaces.
    compositions: scanned.compositions.map((each: object) => ({ ...each, assemblies: [name] })),
  };
}

function componentOf({ name, version, license, purl }: NativeComponent) {
  const product = purl.startsWith("pkg:npm/") ? undefined : products[name];
  const cpe = product && `cpe:2.3:a:${product}:${version}:*:*:*:*:*:*:*`;
  const licenses = license === "" ? undefined : [{ expression: license }];
  return { "bom-ref": purl, type: "library", name, version, purl, cpe, licenses };
}

/** The images of an index have different contents, so its SBOM links to theirs. */
function imageComponent(path: string) {
  const { digest } = topOf(path);
  const name = basename(path);
  const externalReferences = [{ type: "bom", url: `${name}.cdx.json` }];
  const purl = `pkg:oci/sampan@${encodeURIComponent(digest)}`;
  return { "bom-ref": name, type: "container", name, version: digest, purl, externalReferences };
}

function kvClientLibraries(release: Release): NativeComponent[] {
  const path = kvClientPath(release);
  if (!existsSync(path)) return [];
  return [
    // The scanner finds no package here, because the file has no node_modules.
    library("npm", "sampan-kv", release.version, "Apache-2.0"),
    ...librariesIn(path, outputOf("tar", "-xzOf", path, "package/licenses.txt")),
  ];
}

/** Reads the headings of the licence file that a bundler wrote for `path`. */
function librariesIn(path: string, licenses: Buffer): NativeComponent[] {
  const headings = [...String(licenses).matchAll(/^## (\S+) - (\d\S*)(?: \((.+)\))?$/gm)];
  if (headings.length === 0) throw new Error(`${path} names no library`);
  return headings.map(([, name = "", version = "", license]) =>
    library("npm", name, version, license),
  );
}

/** Returns the libraries that are compiled into Node, rather than loaded from lib/. */
function partsOfNode(staged: string): NativeComponent[] {
  const printed = outputOf(
    join(staged, "libexec", "node"),
    "-p",
    "JSON.stringify(process.versions)",
  );
  const versions: Record<string, string> = JSON.parse(printed.toString());
  const parts = {
    npm: ["acorn", "amaro", "undici"],
    generic: ["ada", "llhttp", "merve", "nbytes", "ncrypto", "simdjson", "simdutf", "uvwasi", "v8"],
  };
  return Object.entries(parts).flatMap(([type, names]) =>
    names.flatMap((name) => (versions[name] ? library(type, name, versions[name]) : [])),
  );
}

function layersOf(image: string): Buffer[] {
  const layers: Descriptor[] = JSON.parse(String(readBlob(image, topOf(image)))).layers;
  return layers.map((layer) => readBlob(image, layer));
}

function outputOf(command: string, ...args: string[]): Buffer {
  return execFileSync(command, args, { maxBuffer: 1 << 30 });
}
