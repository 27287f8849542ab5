// Joins the images of both architectures in one OCI index.

import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { imagePath } from "./image.ts";
import { addBlob, indexType, packLayout, readBlob, topOf } from "./layout.ts";
import type { Release } from "./release.ts";
import { run } from "./run.ts";
import { inTemporaryFolder } from "./system.ts";

export function indexPath({ output, version }: Release): string {
  return join(output, `sampan-${version}-linux.oci.tar`);
}

export function indexedImages(release: Release): string[] {
  return ["x64", "arm64"].map((arch) => imagePath(release, arch));
}

/** Uses the images in the output folder, so that another machine can have built one of them. */
export function buildIndex(release: Release): void {
  const images = indexedImages(release);
  const missing = images.filter((path) => !existsSync(path)).map((path) => basename(path));
  if (missing.length > 0) {
    const problem = `${release.output} lacks ${missing.join(" and ")}`;
    throw new Error(`cannot build the index: ${problem}; run the steps image and arm64 on x86-64`);
  }
  inTemporaryFolder((layout) => {
    const manifests = images.map((image) => {
      run("tar", ["-xf", image, "-C", layout, "blobs"]);
      const top = topOf(image);
      const { config } = JSON.parse(String(readBlob(image, top)));
      const { architecture, os, variant } = JSON.parse(String(readBlob(image, config)));
      return { ...top, platform: { architecture, os, variant } };
    });
    const index = addBlob(layout, indexType, { schemaVersion: 2, mediaType: indexType, manifests });
    packLayout(release, indexPath(release), layout, index);
  });
}
