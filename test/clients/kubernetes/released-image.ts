// Builds the image and the chart of the previous release with its own `npm run release`, into the cache.

import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import type { Need, PreparedNeed } from "../client.ts";
import { previousVersion, releasedNeed, unpackSource } from "../swarm/released.ts";

const buildTimeoutMs = 60 * 60_000;
const { version: commit, whyUnavailable } = releasedNeed(previousVersion);

const imageNeed: PreparedNeed = {
  command: "sampan-released-image",
  version: commit,
  whyUnavailable,
  async prepare(folder) {
    // The build reinstalls the packages, so it cannot share the folder that other suites run.
    const directory = join(folder, "source");
    await unpackSource(previousVersion, directory);
    const steps = ["image", "chart", `--output=${folder}`];
    await run("npm", ["run", "--no-update-notifier", "release", "--", ...steps], {
      directory,
      timeoutMs: buildTimeoutMs,
    });
    await rm(directory, { recursive: true });
    await mkdir(layout);
    const image = join(folder, `sampan-${previousVersion}-linux-${process.arch}.oci.tar`);
    await run("tar", ["-xf", image, "-C", layout]);
    await rm(image);
  },
};
const layout = join(programFolder(imageNeed), "layout");

/** Pass these to `install` before using `releasedImage` or `releasedChart`. */
export const releasedImageNeeds: readonly Need[] = [imageNeed];
/** The source for `skopeo copy`. */
export const releasedImage = `oci:${layout}`;
export const releasedChart = join(programFolder(imageNeed), `sampan-chart-${previousVersion}.tgz`);
