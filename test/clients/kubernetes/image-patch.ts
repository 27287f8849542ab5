// Adds this clone's compiled code to a built image as one more layer, which takes seconds.

import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { run } from "../command.ts";

/** Returns the layer as a tar, which is the same for the same compiled code. Overwrites dist/. */
export async function compiledLayer(root: string): Promise<Buffer> {
  const stage = 'import("./tools/package/stage.mjs").then((tool) => tool.stagePackage("."))';
  await run(process.execPath, ["-e", stage], { directory: root });
  const tar = join(root, "dist", "layer.tar");
  const fixed = ["--sort=name", "--mtime=@0", "--owner=0", "--group=0", "--mode=a+rX"];
  const paths = ["--exclude=*.d.ts", "dist/node_modules", "packages/cli/bin"];
  await run("tar", [...fixed, "--transform=s,^,opt/sampan/,", "-C", root, "-cf", tar, ...paths]);
  return await readFile(tar);
}

/** Writes the layout `to`, which shares the blobs of `from` through hard links. */
export async function appendLayer(from: string, to: string, tar: Buffer): Promise<void> {
  await mkdir(to);
  await run("cp", ["-rl", join(from, "blobs"), join(from, "oci-layout"), to]);
  const blobPath = (digest: string) => join(to, "blobs", ...digest.split(":"));
  const readJson = async (path: string) => JSON.parse(await readFile(path, "utf8"));
  const store = async (bytes: Buffer) => {
    const digest = computeDigest(bytes);
    await writeFile(blobPath(digest), bytes);
    return { digest, size: bytes.length };
  };
  const storeJson = (value: unknown) => store(Buffer.from(JSON.stringify(value)));

  const index = await readJson(join(from, "index.json"));
  const manifest = await readJson(blobPath(index.manifests[0].digest));
  const config = await readJson(blobPath(manifest.config.digest));
  config.rootfs.diff_ids.push(computeDigest(tar));
  config.history.push({ created_by: "the clone's compiled code" });
  manifest.layers.push({ mediaType: mediaTypes.ociLayerGzip, ...(await store(gzipSync(tar))) });
  Object.assign(manifest.config, await storeJson(config));
  Object.assign(index.manifests[0], await storeJson(manifest));
  await writeFile(join(to, "index.json"), JSON.stringify(index));
}
