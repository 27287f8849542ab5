// Builds the arm64 image on an x86-64 machine. Building the Containerfile would need an emulator in the
// kernel, so this unpacks Debian's packages, does what their scripts and the Containerfile would do, and
// writes the layers itself. RocksDB is Debian's, and Node is the official build. The release's suite compares
// both images.

import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join, relative } from "node:path";
import { errorMessage } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import { stageProgram } from "./archive.ts";
import { type Arm64Toolchain, installArm64Toolchain } from "./arm64-toolchain.ts";
import { isForAnotherProcessor } from "./elf.ts";
import { filesBelow } from "./files.ts";
import { imagePath } from "./image.ts";
import { addBlob, addLayer, packLayout } from "./layout.ts";
import { stageProgramLicenses } from "./licenses.ts";
import type { Release } from "./release.ts";
import { run } from "./run.ts";
import { inTemporaryFolder } from "./system.ts";
import { fixedTarFlags, sourceDate } from "./tar.ts";

const user = 65532;
const dataFolder = "var/lib/sampan";
/** These do not get the owner and mode of all other files. */
const specialFolders = [
  { name: "tmp", owner: 0, mode: "1777" },
  { name: "var/tmp", owner: 0, mode: "1777" },
  { name: dataFolder, owner: user, mode: "700" },
];
const nativeLicenses = `Node is the official build, and its licences are in node.txt.
RocksDB and the other native components are Debian's packages,
which /var/lib/dpkg/status lists. Their licences are in /usr/share/doc/PACKAGE/copyright, and their
source is at https://snapshot.debian.org.
`;

export async function buildArm64Image(release: Release): Promise<void> {
  const toolchain = await installArm64Toolchain().catch((error) => {
    const remedy = "--without-arm64 builds the rest of the release";
    throw new Error(
      `cannot get Node and Debian's packages for arm64; ${remedy}\n${errorMessage(error)}`,
    );
  });
  inTemporaryFolder((folder) => {
    const [system, program] = [join(folder, "system"), join(folder, "program")];
    stageSystem(toolchain, system);
    stageSampan(release, toolchain, join(program, "opt/sampan"));
    const foreign = filesBelow(folder).filter((file) =>
      isForAnotherProcessor(readFileSync(file), "arm64"),
    );
    if (foreign.length > 0) {
      const names = foreign.map((file) => relative(folder, file));
      throw new Error(`the arm64 image has files for another processor: ${names.join(", ")}`);
    }
    const tars = [layerOf(release, system, specialFolders), layerOf(release, program, [])];
    writeImage(release, tars, join(folder, "layout"));
  });
}

function stageSystem({ system }: Arm64Toolchain, root: string): void {
  run("cp", ["-a", system, root]);
  const at = (path: string) => join(root, path);
  for (const name of ["info", "locale", "man"])
    rmSync(at(`usr/share/${name}`), { recursive: true, force: true });
  run("find", [at("usr/share/doc"), "!", "-xtype", "d", "!", "-name", "copyright", "-delete"]);
  const accounts = {
    passwd: `sampan:*:${user}:${user}::/tmp:/usr/sbin/nologin\n`,
    group: `sampan:*:${user}:\n`,
  };
  for (const [name, line] of Object.entries(accounts)) {
    cpSync(at(`usr/share/base-passwd/${name}.master`), at(`etc/${name}`));
    appendFileSync(at(`etc/${name}`), line);
  }
  writeFileSync(at("etc/nsswitch.conf"), "passwd: files\ngroup: files\nhosts: files dns\n");
  const authorities = filesBelow(at("usr/share/ca-certificates")).sort();
  const bundle = authorities.map((file) => `${readFileSync(file, "utf8").trim()}\n`).join("");
  writeFileSync(at("etc/ssl/certs/ca-certificates.crt"), bundle);
  for (const name of [dataFolder, "usr/local/bin"]) mkdirSync(at(name), { recursive: true });
  for (const name of ["sampan", "dfget"])
    symlinkSync(`/opt/sampan/bin/${name}`, at(`usr/local/bin/${name}`));
  symlinkSync("/opt/sampan/libexec/node", at("usr/local/bin/node"));
}

/** Has the layout of the archive. */
function stageSampan(release: Release, toolchain: Arm64Toolchain, staged: string): void {
  const { root } = release;
  stageProgram(root, release.npmPackage, staged, toolchain.compile);
  toolchain.compile(join(root, "packages/rocksdb"), join(staged, "lib/sampan_rocksdb.node"));
  cpSync(join(toolchain.node, "bin/node"), join(staged, "libexec/node"));
  cpSync(join(toolchain.node, "LICENSE"), join(staged, "licenses/node.txt"));
  stageProgramLicenses({ root, staged }, nativeLicenses);
}

function layerOf({ root }: Release, folder: string, special: typeof specialFolders): Buffer {
  const tar = `${folder}.tar`;
  const flags = [...fixedTarFlags(root), "--file", tar, "--directory", folder];
  const excluded = special.map(({ name }) => `--exclude=${name}`);
  run("tar", ["--create", ...flags, "--anchored", ...excluded, ...readdirSync(folder).sort()]);
  for (const { name, owner, mode } of special)
    run("tar", [
      "--append",
      ...flags,
      `--owner=${owner}`,
      `--group=${owner}`,
      `--mode=${mode}`,
      name,
    ]);
  return readFileSync(tar);
}

function writeImage(release: Release, tars: readonly Buffer[], layout: string): void {
  const created = new Date(sourceDate(release.root) * 1000).toISOString();
  const config = addBlob(layout, "application/vnd.oci.image.config.v1+json", {
    created,
    architecture: "arm64",
    os: "linux",
    config: {
      User: `${user}:${user}`,
      ExposedPorts: { "8080/tcp": {} },
      Env: [
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        `SAMPAN_DATA=/${dataFolder}`,
      ],
      Entrypoint: ["sampan"],
      Cmd: ["up", "--listen", ":8080"],
      Labels: {
        "org.opencontainers.image.licenses": "Apache-2.0",
        "org.opencontainers.image.title": "Sampan",
        "org.opencontainers.image.version": release.version,
      },
    },
    rootfs: { type: "layers", diff_ids: tars.map((tar) => computeDigest(tar)) },
  });
  const layers = tars.map((tar) => addLayer(layout, tar));
  const mediaType = "application/vnd.oci.image.manifest.v1+json";
  const manifest = addBlob(layout, mediaType, { schemaVersion: 2, mediaType, config, layers });
  packLayout(release, imagePath(release, "arm64"), layout, manifest);
}
