// Builds the image and the chart of this clone with `npm run release`.

import { rmSync } from "node:fs";
import { mkdir, mkdtemp, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";

export interface BuiltImage {
  readonly version: string;
  /** The directory of an OCI layout with one image. */
  readonly layout: string;
  /** The packaged chart. */
  readonly chart: string;
}

const buildTimeoutMs = 60 * 60_000;

/**
 * The files last until this process exits. If `CLIENTS_RELEASE` names the folder of a release, that
 * one is used instead. Building sets the variable, so that child processes do not build again.
 */
export async function buildImage(): Promise<BuiltImage> {
  const directory = root;
  const { version } = JSON.parse(await readFile(join(directory, "package.json"), "utf8"));
  const folder = await mkdtemp(join(tmpdir(), "sampan-image-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  if (!process.env["CLIENTS_RELEASE"]) {
    console.log("building the Sampan image, which takes minutes");
    const args = ["tools/dist/release/main.js", "image", "chart", `--output=${folder}`];
    await run(process.execPath, args, { directory, timeoutMs: buildTimeoutMs });
    process.env["CLIENTS_RELEASE"] = folder;
  }
  const file = (name: string) => resolve(process.env["CLIENTS_RELEASE"] ?? "", name);
  const layout = join(folder, "layout");
  await mkdir(layout);
  await run("tar", ["-xf", file(`sampan-${version}-linux-${process.arch}.oci.tar`), "-C", layout]);
  return { version, layout, chart: file(`sampan-chart-${version}.tgz`) };
}
