// Checks how an installation without install scripts gets its RocksDB addon.

import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import { chown, copyFile, mkdir, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress, freePort } from "@sampan/env/testing/ports";
import { run } from "../../harness/command.ts";
import type { Installation } from "./installing.ts";
import { createShell, finish, type Shell, start } from "./program.ts";
import { checkPushAndPull } from "./servers.ts";

const systemPath = process.env["PATH"] ?? "";
const nobody = { uid: 65534, gid: 65534 };
const building = /^sampan: building the RocksDB addon in (.+) \(first use only\)$/m;

export async function checkMissingTools(installed: Installation): Promise<void> {
  const up = ["up", "--listen", await freeAddress(), "--admin-listen", "off"];
  const packages = /apt-get install .*g\+\+ librocksdb-dev/;
  const noCompiler = await finish(await createShell(installed), up, 1);
  match(noCompiler, /cannot build the RocksDB addon: missing the C\+\+ compiler g\+\+\./);
  match(noCompiler, packages);
  doesNotMatch(noCompiler, /^\s+at /m);

  // The real compiler, with an empty directory as its system root.
  const { home: tools } = await createShell(installed);
  const compiler = (await run("sh", ["-c", "command -v g++"])).trim();
  const wrapper = `#!/bin/sh\nexec '${compiler}' --sysroot='${tools}' "$@"\n`;
  await writeFile(join(tools, "g++"), wrapper, { mode: 0o755 });
  const shell = await createShell(installed, { PATH: `${tools}:${installed.path}` });
  const noLibrary = await finish(shell, up, 1);
  match(noLibrary, /missing the RocksDB library and its headers\./);
  match(noLibrary, packages);

  const ports = ["--pd-listen", await freeAddress(10), "--store-port", String(await freePort(10))];
  const cluster = ["kv", "cluster", "up", ...ports];
  match(await finish(shell, cluster, 1), packages);
}

export async function checkReadOnly(installed: Installation): Promise<void> {
  const shell = await unprivilegedShell(installed);
  const withPath = (path: string) => ({
    ...shell,
    environment: { ...shell.environment, PATH: path },
  });
  const compiling = withPath(`${shell.environment["PATH"]}:${systemPath}`);
  await run("chmod", ["-R", "a+rX,a-w", installed.prefix]);
  try {
    const outputs = await serveAtOnce(compiling, ["first", "second"]);
    const directories = outputs.flatMap((output) => building.exec(output)?.[1] ?? []);
    equal(directories.length, 1, outputs.join("\n"));
    ok(directories[0]?.startsWith(join(shell.home, ".cache", "sampan")), directories[0]);
    // The cached addon loads without a compiler.
    doesNotMatch((await serveAtOnce(shell, ["first"])).join(), /addon/);
  } finally {
    await run("chmod", ["-R", "u+w", installed.prefix]);
  }
}

/** Starts with what a killed build and an addon for another system leave behind. */
export async function checkFirstUse(installed: Installation): Promise<void> {
  const build = join(installed.packageDirectory, "dist/node_modules/@sampan/rocksdb/build");
  await mkdir(join(build, "lock"), { recursive: true });
  await utimes(join(build, "lock"), 0, 0);
  await writeFile(join(build, "sampan_rocksdb.node"), "not a shared library");
  const output = await checkPushAndPull(installed, { PATH: `${installed.path}:${systemPath}` });
  equal(building.exec(output)?.[1], build);
  match(output, /^sampan: built the RocksDB addon in \d+ s$/m);
}

/** Root can write to a read-only directory, so root hands the check to the user nobody. */
async function unprivilegedShell(installed: Installation): Promise<Shell> {
  const shell = await createShell(installed);
  if (process.getuid?.() !== 0) return shell;
  // Root's Node may be in a directory that others cannot read.
  await copyFile(process.execPath, join(shell.home, "node"));
  await chown(shell.home, nobody.uid, nobody.gid);
  return { ...shell, user: nobody, environment: { ...shell.environment, PATH: shell.home } };
}

/** Starts one registry for each data directory, and returns their outputs once all were ready. */
async function serveAtOnce(shell: Shell, directories: readonly string[]): Promise<string[]> {
  const places: { data: string; host: string }[] = [];
  for (const data of directories) places.push({ data, host: await freeAddress() });
  const servers = places.map(({ data, host }) => {
    const args = ["serve", "registry", "--data", data, "--listen", host, "--admin-listen", "off"];
    return { host, server: start(shell, args) };
  });
  try {
    await Promise.all(servers.map(({ host, server }) => server.ready(`http://${host}/readyz`)));
  } finally {
    await Promise.all(servers.map(({ server }) => server.stop()));
  }
  return servers.map(({ server }) => server.output());
}
