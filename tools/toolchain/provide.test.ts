// Installs a tiny stand-in for RocksDB with the real apt, from a repository in a temporary folder.

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { root } from "../tree.ts";

const programs = ["apt-get", "dpkg", "dpkg-deb", "tar", "rm", "flock", "g++"];
const absent = programs.find((name) => find(name) === undefined);
const options = { skip: absent !== undefined && `${absent} is not installed` };
const script = `
  import { provideToolchain } from "${pathToFileURL(join(root, "tools/toolchain/provide.mjs"))}";
  await provideToolchain(process.cwd(), "missing RocksDB").then(console.log, (error) => {
    console.error(error.message);
    process.exitCode = 1;
  });`;

function find(name: string): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return folders.map((folder) => join(folder, name)).find((path) => fs.existsSync(path));
}

function createWorld(context: TestContext, { major = 99, trusted = true, method = "copy" } = {}) {
  const folder = fs.mkdtempSync(join(tmpdir(), "toolchain-"));
  context.after(() => fs.rmSync(folder, { recursive: true }));
  const at = (path: string): string => join(folder, path);
  const write = (path: string, text: string): void => {
    fs.mkdirSync(dirname(at(path)), { recursive: true });
    fs.writeFileSync(at(path), text, { mode: 0o755 });
  };
  const control = `Package: librocksdb-dev\nVersion: ${major}.1-1\nArchitecture: all\n`;
  write("deb/DEBIAN/control", `${control}Maintainer: a <a@example.com>\nDescription: a\n`);
  fs.chmodSync(at("deb/DEBIAN"), 0o755);
  write(
    "deb/usr/include/rocksdb/version.h",
    `#define ROCKSDB_MAJOR ${major}\n#define ROCKSDB_MINOR 1\n`,
  );
  const functions = ["void* rocksdb_options_create()", "void rocksdb_options_destroy(void* o)"];
  write("deb/usr/include/rocksdb/c.h", functions.map((each) => `extern "C" ${each};\n`).join(""));
  // Like Debian's C library, it has an absolute link from /usr/lib to /lib.
  const library = "lib/any-linux-gnu/librocksdb.so";
  write(`deb/${library}.99`, "");
  execFileSync(
    "g++",
    ["-xc", "-shared", "-Wl,-soname,librocksdb.so.99", "-o", at(`deb/${library}.99`), "-"],
    {
      input: `${functions[0]} { return 0; } ${functions[1]} {}`,
    },
  );
  fs.mkdirSync(dirname(at(`deb/usr/${library}`)), { recursive: true });
  fs.symlinkSync(`/${library}.99`, at(`deb/usr/${library}`));
  write("repository/Packages", "");
  execFileSync("dpkg-deb", [
    "-Znone",
    "--root-owner-group",
    "--build",
    at("deb"),
    at("repository/a.deb"),
  ]);
  const deb = fs.readFileSync(at("repository/a.deb"));
  const sha256 = createHash("sha256").update(deb).digest("hex");
  write(
    "repository/Packages",
    `${control}Filename: ./a.deb\nSize: ${deb.length}\nSHA256: ${sha256}\n`,
  );
  write(
    "etc/sources.list",
    `deb ${trusted ? "[trusted=yes]" : ""} ${method}:${at("repository")} ./\n`,
  );
  write("apt.conf", `Dir::Etc "${at("etc")}";\nAPT::Update::Pre-Invoke { "exit 1"; };\n`);
  // The PATH has no conda, so nothing reaches the network.
  fs.mkdirSync(at("bin"));
  for (const name of [...programs, "as", "ld"]) {
    const path = find(name);
    if (path !== undefined) fs.symlinkSync(path, at(`bin/${name}`));
  }
  const provide = (HOME = at("jo's home, shared")) =>
    new Promise<{ failed: boolean; bin: string; said: string }>((resolve) => {
      const env = { HOME, PATH: at("bin"), APT_CONFIG: at("apt.conf") };
      const args = ["--input-type=module", "-e", script];
      execFile(process.execPath, args, { env, cwd: folder }, (error, stdout, said) =>
        resolve({ failed: error !== null, bin: stdout.split(delimiter)[0] ?? "", said }),
      );
    });
  return { at, write, provide, deb };
}

test(
  "two builds at once download once, and an unfinished install is repeated",
  options,
  async (context) => {
    const { at, provide } = createWorld(context);
    const [first, second] = await Promise.all([provide(), provide()]);
    const said = first.said + second.said;
    deepEqual([first.failed, second.failed, second.bin], [false, false, first.bin], said);
    ok(first.bin.startsWith(at("jo's home, shared/.cache/sampan/")), first.bin);
    const prefix = dirname(first.bin);
    deepEqual(said.match(/downloading .*/g), [
      `downloading librocksdb-dev from the distribution (1 packages, 1 MB) to ${prefix}`,
    ]);

    fs.rmSync(join(prefix, "complete"));
    match((await provide()).said, /downloading/);
    deepEqual(await provide(), { failed: false, bin: first.bin, said: "" });
  },
);

test("without a usable home, the toolchain goes into the clone", options, async (context) => {
  const { at, provide } = createWorld(context, { method: "file" });
  const { bin, said } = await provide("/dev/null");
  ok(bin.startsWith(fs.realpathSync(at("build"))), said);
});

test(
  "an unsigned repository is refused, with the command to run instead",
  options,
  async (context) => {
    const { failed, said } = await createWorld(context, { trusted: false }).provide();
    equal(failed, true);
    match(said, /does not have a Release file/);
    match(
      said,
      /^missing RocksDB\. Install with: (sudo )?apt-get install .* g\+\+ librocksdb-dev$/m,
    );
    match(said, /put micromamba, mamba or conda in the PATH/);
  },
);

test("a package that differs from the repository's index is refused", options, async (context) => {
  const { at, deb, provide } = createWorld(context);
  fs.writeFileSync(at("repository/a.deb"), deb.fill(1, deb.length - 1));
  const { failed, said } = await provide();
  equal(failed, true);
  match(said, /Hash Sum mismatch/);
});

test(
  "if the distribution's RocksDB is too old, conda-forge alone is asked",
  options,
  async (context) => {
    const { write, provide } = createWorld(context, { major: 6 });
    write("bin/mamba", '#!/bin/sh\necho "$@" >&2\nexit 1\n');
    const { said } = await provide();
    match(said, /7\.8 or newer is required, but the distribution has version 6\.1/);
    doesNotMatch(said, /downloading/);
    match(said, /^create .* --override-channels --channel conda-forge rocksdb=/m);
  },
);
