// Builds the Containerfile with buildah, on a base image made from debootstrap and this machine's
// Node, so that no public registry is needed. The layers are cached in a private storage.

import { existsSync, realpathSync } from "node:fs";
import { copyFile, mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { cacheFolder } from "../built-programs.ts";
import { findCommand, run } from "../command.ts";
import { debianRootTar } from "../debian-root.ts";

const folder = join(cacheFolder(), "image-builder");
const base = `localhost/base:${process.version}`;
const buildTimeoutMs = 30 * 60_000;
/** Each source change adds about 15 images. Beyond this many, the layer cache is emptied. */
const cachedImagesMax = 200;
/** What Debian's slim images leave out. */
const unusedPaths = ["doc", "info", "locale", "man"].map((name) => `usr/share/${name}`);

/** Writes an OCI layout. The caller must hold the lock of the image cache. */
export async function buildContainerfile(context: string, layout: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  // An interrupted build leaves its working containers behind.
  await buildah("rm", "--all");
  const cached = await buildah("images", "--all", "--quiet");
  if (cached.split("\n").length > cachedImagesMax) await buildah("rmi", "--all", "--force");
  if (!(await buildah("images", "--format", "{{.Name}}:{{.Tag}}")).split("\n").includes(base)) {
    await buildBase();
  }
  const options = ["--layers", "--isolation=chroot", "--pull-never", `--build-arg=BASE=${base}`];
  await buildah("build", ...options, await npmMount(), "--tag=localhost/sampan", context);
  await buildah("push", "localhost/sampan", `oci:${layout}:latest`);
}

async function buildBase(): Promise<void> {
  const container = (await buildah("from", "scratch")).trim();
  const root = (await buildah("mount", container)).trim();
  await run("tar", ["--numeric-owner", "-C", root, "-xf", debianRootTar]);
  for (const path of unusedPaths) await rm(join(root, path), { recursive: true, force: true });
  // debootstrap copies these from the machine that runs it.
  for (const name of ["hostname", "resolv.conf"]) await writeFile(join(root, "etc", name), "");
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
  const source = join(folder, "npm");
  await mkdir(source, { recursive: true, mode: 0o700 });
  const settings = [`registry=${(await run("npm", ["config", "get", "registry"])).trim()}`];
  const authorities = process.env["NODE_EXTRA_CA_CERTS"] ?? "";
  if (existsSync(authorities)) {
    await copyFile(authorities, join(source, "ca.pem"));
    settings.push("cafile=/usr/local/etc/ca.pem");
  }
  await writeFile(join(source, "npmrc"), `${settings.join("\n")}\n`);
  return `--volume=${source}:/usr/local/etc:ro`;
}

function buildah(...args: string[]): Promise<string> {
  const storage = [`--root=${join(folder, "storage")}`, `--runroot=${join(folder, "run")}`];
  return run("buildah", [...storage, "--storage-driver=overlay", ...args], {
    timeoutMs: buildTimeoutMs,
  });
}
