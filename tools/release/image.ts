// Builds the Containerfile from the archive, into an OCI layout in a tar file. The base comes from
// Debian's packages, so this needs neither a container engine nor a registry.

import { createHash } from "node:crypto";
import { chmodSync, mkdirSync, renameSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { gunzipSync } from "node:zlib";
import {
  addBlob,
  addLayer,
  type Descriptor,
  imageName,
  packLayout,
  readBlob,
  topOf,
} from "./layout.ts";
import type { Release } from "./release.ts";
import { run } from "./run.ts";
import { inTemporaryFolder, isRoot, requirePrograms } from "./system.ts";
import { sourceDate } from "./tar.ts";

const suite = "bookworm";
/** An older base is built again, to get Debian's security updates. */
const baseAgeMsMax = 24 * 3_600_000;

export function imagePath(release: Release, arch = release.arch): string {
  const { output, version } = release;
  return join(output, `sampan-${version}-linux-${arch}.oci.tar`);
}

export function buildImage(release: Release): void {
  requirePrograms("buildah", "mmdebstrap");
  const { root, archive, version } = release;
  const name = imageName(release);
  const base = buildBase(release.arch);
  inTemporaryFolder((folder) => {
    // vfs works on any filesystem, and leaves no mounts behind.
    const storage = [`--root=${folder}/storage`, `--runroot=${folder}/run`, "--storage-driver=vfs"];
    const buildah = (...args: string[]) => run("buildah", [...storage, ...args]).trim();
    const timestamp = `--timestamp=${sourceDate(root)}`;
    const context = join(folder, "context");
    mkdirSync(join(context, "sampan"), { recursive: true });
    chmodSync(join(context, "sampan"), 0o755);
    run("tar", ["-xpzf", archive, "--strip-components=1", "-C", join(context, "sampan")]);
    try {
      const container = buildah("from", "scratch");
      buildah("add", container, base, "/");
      buildah("commit", timestamp, container, "localhost/base");
      buildah(
        "build",
        ...["--isolation=chroot", "--pull-never", "--http-proxy=false"],
        ...["--build-arg=BASE=localhost/base", `--build-context=archive=${context}`],
        ...[timestamp, `--label=org.opencontainers.image.version=${version}`],
        `--file=${join(root, "Containerfile")}`,
        `--tag=${name}`,
        context,
      );
      const built = join(folder, "built.tar");
      buildah("push", "--compression-format=gzip", name, `oci-archive:${built}:${name}`);
      const layout = join(folder, "layout");
      packLayout(release, imagePath(release), layout, recompress(built, layout));
    } finally {
      // Some of the stored files belong to the user's subordinate ids.
      if (!isRoot) buildah("unshare", "rm", "-rf", join(folder, "storage"));
    }
  });
}

/**
 * Copies a packed image into `layout` with smaller layers, and returns its new manifest. The configuration
 * names the uncompressed layers, so it stays valid.
 */
function recompress(packed: string, layout: string): Descriptor {
  const top = topOf(packed);
  const manifest: { config: Descriptor; layers: Descriptor[] } = JSON.parse(
    String(readBlob(packed, top)),
  );
  addBlob(layout, manifest.config.mediaType, readBlob(packed, manifest.config));
  const layers = manifest.layers.map((layer) =>
    addLayer(layout, gunzipSync(readBlob(packed, layer))),
  );
  return addBlob(layout, top.mediaType, { ...manifest, layers });
}

/** Returns a tar of a minimal Debian, from the user's cache. */
function buildBase(arch: string): string {
  const cleanUp = [
    'cd "$1"',
    // mmdebstrap copies these two from the machine that runs it.
    "rm -f etc/hostname etc/resolv.conf",
    "touch etc/hostname etc/resolv.conf",
    "rm -rf usr/share/info/* usr/share/locale/* var/cache/debconf/*-old",
    "find usr/share/doc usr/share/man ! -xtype d ! -name copyright -delete",
    // glibc's converters for legacy character sets add 2.6 MB to the layer. Node converts text with ICU.
    "find usr/lib/*/gconv -name '*.so' ! -name 'UTF-*' ! -name ISO8859-1.so -delete",
  ];
  const args = [
    ...["--variant=minbase", "--include=ca-certificates", "--skip=output/dev", "--format=tar"],
    // Without this hook, Debian installs all of Perl to merge /bin into /usr.
    "--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr",
    `--customize-hook=${cleanUp.join(" && ")}`,
    suite,
  ];
  const key = createHash("sha256").update(args.join()).digest("hex").slice(0, 12);
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const tar = resolve(cache, "sampan", `image-base-${arch}-${key}.tar`);
  const builtMs = statSync(tar, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (Date.now() - builtMs < baseAgeMsMax) return tar;
  mkdirSync(dirname(tar), { recursive: true });
  const partial = `${tar}.${process.pid}`;
  run("mmdebstrap", [...args, partial]);
  renameSync(partial, tar);
  return tar;
}
