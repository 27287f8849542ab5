// An image of real packages: how it is described, cached and read.

import { createHash } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { buildImage, type TestImage } from "@sampan/oci/testing";
import { isInstalled } from "../../../../harness/command.ts";
import { programFolder } from "../../../built-programs.ts";
import type { PreparedNeed } from "../../../client.ts";
import { packLayer, readLayer } from "../../layer.ts";
import { whyNoTrivy } from "../../trivy.ts";

export interface Recipe {
  readonly name: string;
  /** The pinned packages. The cached image is rebuilt when they change. */
  readonly inputs: unknown;
  /** The toolchains that it needs and that `--install` does not install. */
  readonly toolchains?: readonly string[];
  /** Packages that Sampan must list even if no peer does, each as `type name version`. */
  readonly contains?: readonly string[];
  /** False if the advisories say nothing of its packages that osv-scanner can use. */
  readonly hasFindings: boolean;
  fill(folders: Folders): Promise<void>;
}

export interface Folders {
  /** The image's empty root directory. */
  readonly root: string;
  /** An empty directory that is removed afterwards. */
  readonly work: string;
  /** The cache directory, for facts about the image. */
  readonly cache: string;
}

/** Images are built one at a time, because Maven does not lock its local repository. */
let lastBuild: Promise<void> = Promise.resolve();

export function needOf(recipe: Recipe): PreparedNeed {
  return {
    command: `scan-${recipe.name}`,
    version: createHash("sha256").update(JSON.stringify(recipe.inputs)).digest("hex").slice(0, 12),
    whyUnavailable() {
      if (process.getuid?.() !== 0) return "the images to scan need root";
      const missing = recipe.toolchains?.find((command) => !isInstalled(command));
      return missing === undefined ? whyNoTrivy() : `${missing} is not installed`;
    },
    prepare(cache) {
      const built = lastBuild.then(() => build(recipe, cache));
      lastBuild = built.catch(() => {});
      return built;
    },
  };
}

async function build(recipe: Recipe, cache: string): Promise<void> {
  const [root, work] = [join(cache, "root"), join(cache, "work")];
  for (const folder of [root, work]) await mkdir(folder, { recursive: true });
  await recipe.fill({ root, work, cache });
  await packLayer(root);
  await rm(work, { recursive: true });
}

export function cacheOf(recipe: Recipe): string {
  return programFolder(needOf(recipe));
}

export async function readImage(recipe: Recipe): Promise<TestImage> {
  return buildImage([await readLayer(join(cacheOf(recipe), "root"))]);
}
