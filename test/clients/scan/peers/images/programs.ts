// Compiled programs, without their sources or lock files.

import { copyFile, mkdir, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { run } from "../../../../harness/command.ts";
import { findGo } from "../../go.ts";
import type { Recipe } from "./recipe.ts";

const server = { module: "github.com/nats-io/nats-server/v2", version: "v2.2.0" };
const tool = "github.com/BurntSushi/toml/cmd/tomlv@v1.2.1";

/** One program has its version from `-X`, as a release build does, and the other from `go install`. */
export const go: Recipe = {
  name: "go",
  inputs: [server, tool],
  contains: [`golang ${server.module} ${server.version}`],
  hasFindings: true,
  async fill({ root, work }) {
    const bin = join(root, "usr/local/bin");
    // Not the flags of the other clients: with -trimpath, a program does not record its -ldflags.
    const environment = { GOBIN: bin, GOFLAGS: "-buildvcs=false", CGO_ENABLED: "0" };
    const runGo = (directory: string, ...args: string[]) =>
      run(findGo() ?? "go", args, { directory, environment });
    const download = await runGo(
      work,
      "mod",
      "download",
      "-json",
      `${server.module}@${server.version}`,
    );
    const ldflags = `-ldflags=-s -w -X main.version=${server.version}`;
    await runGo(JSON.parse(download).Dir, "install", "-mod=readonly", ldflags, ".");
    await runGo(work, "install", tool);
  },
};

const cargoAuditable = "cargo-auditable@0.6.6";
const crates = {
  chrono: "0.4.19",
  memoffset: "0.5.6",
  remove_dir_all: "0.5.3",
  smallvec: "1.6.1",
  spin: "0.5.2",
  time: "0.1.43",
};

export const rust: Recipe = {
  name: "rust",
  inputs: [cargoAuditable, crates],
  toolchains: ["cargo"],
  hasFindings: true,
  async fill({ root, work }) {
    await run("cargo", ["install", "--locked", "--debug", "--root", work, cargoAuditable]);
    const directory = join(work, "app");
    await mkdir(join(directory, "src"), { recursive: true });
    const manifest = [
      ...["[package]", 'name = "app"', 'version = "0.1.0"', 'edition = "2021"', "[dependencies]"],
      ...Object.entries(crates).map(([name, version]) => `${name} = "=${version}"`),
    ];
    await writeFile(join(directory, "Cargo.toml"), manifest.join("\n"));
    await writeFile(join(directory, "src/main.rs"), "fn main() {}\n");
    const environment = { PATH: [join(work, "bin"), process.env["PATH"]].join(delimiter) };
    await run("cargo", ["auditable", "build", "--target-dir", work], { directory, environment });
    await mkdir(join(root, "usr/local/bin"), { recursive: true });
    await copyFile(join(work, "debug/app"), join(root, "usr/local/bin/app"));
  },
};
