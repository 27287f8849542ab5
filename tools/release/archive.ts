// Builds the archive, which needs only glibc and a shell.
//
//   bin/           the launchers
//   libexec/node   outside bin/, so that it does not replace the user's Node in a PATH
//   lib/           the addon and the shared libraries
//   lib/sampan/    the npm package with its libraries; docs and README.md link into it
//   licenses/

import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { stageLicenses } from "./licenses.ts";
import { stageNative, stageOptionalAddon, verifyPortable } from "./native.ts";
import { installLocked } from "./npm.ts";
import type { Release } from "./release.ts";
import { run } from "./run.ts";
import { packTar } from "./tar.ts";
import { compileAddon, compileOptionalAddon, installToolchain } from "./toolchain.ts";

/** Stages the archive's folder in `work`, and packs it. */
export function buildArchive(
  release: Pick<Release, "root" | "output" | "version" | "arch" | "npmPackage">,
  work: string,
): Pick<Release, "staged" | "archive" | "components"> {
  const { root, output, version, arch } = release;
  const toolchain = installToolchain();
  const staged = join(work, `sampan-${version}-linux-${arch}`);
  const components = stageNative(staged, compileAddon(root, toolchain), toolchain);
  stageProgram(root, release.npmPackage, staged, (workspace, target) =>
    stageOptionalAddon(
      compileOptionalAddon(workspace, basename(target), toolchain),
      target,
      toolchain,
    ),
  );
  stageLicenses({ root, staged, components }, toolchain);
  run("chmod", ["-R", "u=rwX,go=rX", staged]);
  verifyPortable(staged, toolchain);
  const archive = join(output, `${basename(staged)}.tar.gz`);
  packTar(root, archive, work, [basename(staged)]);
  return { staged, archive, components };
}

/** Stages all but Node and RocksDB. `compile` writes the optional addon of a workspace to `target`. */
export function stageProgram(
  root: string,
  npmPackage: string,
  staged: string,
  compile: (workspace: string, target: string) => void,
): void {
  const files = join(root, "tools", "release", "archive-files");
  const program = join(staged, "lib", "sampan");
  installLocked(root, npmPackage, program);
  const workspaces = join(program, "dist", "node_modules", "@sampan");
  for (const [name, addon] of Object.entries({ env: "sendfile", p2p: "transfer" })) {
    const workspace = join(workspaces, name);
    for (const source of ["native", "build.mjs"])
      rmSync(join(workspace, source), { recursive: true });
    mkdirSync(join(workspace, "build"), { recursive: true });
    compile(join(root, "packages", name), join(workspace, "build", `sampan_${addon}.node`));
  }
  rmSync(join(workspaces, "env", "optional-addon.mjs"));
  const rocksdb = join(workspaces, "rocksdb");
  for (const name of ["native", "build.mjs", "toolchain.mjs"])
    rmSync(join(rocksdb, name), { recursive: true });
  cpSync(join(files, "load.mjs"), join(rocksdb, "load.mjs"));
  mkdirSync(join(staged, "bin"));
  const launcher = readFileSync(join(files, "launcher.sh"), "utf8");
  for (const command of ["sampan", "dfget"]) {
    writeFileSync(join(staged, "bin", command), launcher.replaceAll("@COMMAND@", command), {
      mode: 0o755,
    });
  }
  for (const name of ["docs", "README.md"]) symlinkSync(`lib/sampan/${name}`, join(staged, name));
}
