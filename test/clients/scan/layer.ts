// Packs a directory as a layer in the cache, and reads it back.

import { readFile, rm, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { content, type TestLayer } from "@sampan/oci/testing";
import { run } from "../../harness/command.ts";

/** Replaces the directory with two files beside it. */
export async function packLayer(root: string): Promise<void> {
  const tarFile = `${root}.tar`;
  await run("tar", ["--sort=name", "--numeric-owner", "-C", root, "-cf", tarFile, "."]);
  const tar = await readFile(tarFile);
  await writeFile(`${root}.tar.gz`, await promisify(gzip)(tar, { level: 1 }));
  await writeFile(`${root}.diff-id`, computeDigest(tar));
  await rm(root, { recursive: true });
  await rm(tarFile);
}

export async function unpackLayer(root: string, target: string): Promise<void> {
  await run("tar", ["--numeric-owner", "-C", target, "-xf", `${root}.tar.gz`]);
}

export async function readLayer(root: string): Promise<TestLayer> {
  const diffId = (await readFile(`${root}.diff-id`, "utf8")) as TestLayer["diffId"];
  return { ...content(mediaTypes.ociLayerGzip, await readFile(`${root}.tar.gz`)), diffId };
}
