// Builds the image of 0.2.0 from that release's own Containerfile, into the cache. Its base is made from
// debootstrap and this machine's Node, so that no public registry is needed.

import { existsSync, realpathSync } from "node:fs";
import { copyFile, mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { findCommand, run } from "../../harness/command.ts";
import { isPrepared, prepare, programFolder } from "../built-programs.ts";
import type { Need, PreparedNeed } from "../client.ts";
import { debianRootNeeds, debianRootTar } from "../debian-root.ts";
import { releasedNeed } from "../swarm/released.ts";

const base = "localhost/base";
const buildTimeoutMs = 30 * 60_000;
const source = releasedNeed("0.2.0");
const inputs = [{ command: "buildah", packages: ["buildah"] }, source, ...debianRootNeeds];

const imageNeed: PreparedNeed = {
  command: "sampan-released-image",
  version: source.version,
  whyUnavailable: source.whyUnavailable,
  async prepare() {
    for (const need of inputs) if ("prepare" in need && !isPrepared(need)) await prepare(need);
    await mkdir(folder, { recursive: true });
    await buildBase();
    const options = ["--isolation=chroot", "--pull-never", `--build-arg=BASE=${base}`];
    await buildah("build", ...options, await npmMount(), "--tag=sampan", programFolder(source));
    await buildah("push", "sampan", releasedImage);
    await rm(folder, { recursive: true });
  },
};
const folder = join(programFolder(imageNeed), "builder");

/** Pass these to `install` before using `releasedImage` or `releasedChart`. */
export const releasedImageNeeds: readonly Need[] = [...inputs, imageNeed];
/** The source for `skopeo copy`. */
export const releasedImage = `oci:${join(programFolder(imageNeed), "layout")}:latest`;
export const releasedChart = join(programFolder(source), "charts", "sampan");

async function buildBase(): Promise<void> {
  const container = (await buildah("from", "scratch")).trim();
  const root = (await buildah("mount", container)).trim();
  await run("tar", ["--numeric-owner", "-C", root, "-xf", debianRootTar]);
  const npm = dirname(dirname(realpathSync(findCommand("npm") ?? "npm")));
  await run("cp", [process.execPath, join(root, "usr/local/bin/node")]);
  await run("cp", ["-rL", npm, join(root, "usr/local/lib/npm")]);
  await run("ln", ["-s", "../lib/npm/bin/npm-cli.js", join(root, "usr/local/bin/npm")]);
  await buildah("config", "--env=PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", container);
  await buildah("commit", "--rm", container, base);
}

/**
 * Gives npm this machine's registry and CAs as its global settings. The mount point exists in the
 * base, because buildah would leave a new one in the layer.
 */
async function npmMount(): Promise<string> {
  const mounted = join(folder, "npm");
  await mkdir(mounted, { recursive: true, mode: 0o700 });
  const settings = [`registry=${(await run("npm", ["config", "get", "registry"])).trim()}`];
  const authorities = process.env["NODE_EXTRA_CA_CERTS"] ?? "";
  if (existsSync(authorities)) {
    await copyFile(authorities, join(mounted, "ca.pem"));
    settings.push("cafile=/usr/local/etc/ca.pem");
  }
  await writeFile(join(mounted, "npmrc"), `${settings.join("\n")}\n`);
  return `--volume=${mounted}:/usr/local/etc:ro`;
}

function buildah(...args: string[]): Promise<string> {
  const storage = [`--root=${join(folder, "storage")}`, `--runroot=${join(folder, "run")}`];
  return run("buildah", [...storage, "--storage-driver=overlay", ...args], {
    timeoutMs: buildTimeoutMs,
  });
}
