// Checks the archive's contents, and uses it on this machine.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { mkdtemp, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { run, tryRun } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import type { Installation } from "../package/installing.ts";
import { createShell, finish, start } from "../package/program.ts";
import { checkPushAndPull, password } from "../package/servers.ts";
import { issueCertificate } from "../registry/authority.ts";
import { ready } from "../registry/registry-under-test.ts";
import type { ReleaseUnderTest } from "./release.ts";

const archiveBytesMax = 80e6;

/** Lets the checks of the npm package run on the archive, with nothing else in the PATH. */
export function asInstallation({ unpacked }: ReleaseUnderTest): Installation {
  const path = join(unpacked, "bin");
  const packageDirectory = join(unpacked, "lib", "sampan");
  return {
    prefix: unpacked,
    packageDirectory,
    program: join(path, "sampan"),
    calledAs: "sampan",
    path,
  };
}

export async function checkContents({ archive, unpacked }: ReleaseUnderTest): Promise<void> {
  const { size } = await stat(archive);
  ok(size < archiveBytesMax, `the archive has ${size} bytes`);
  // Without these addons, the servers would silently take their slower paths.
  const loaders = {
    sendfileAddon: "env/dist/node/sendfile.js",
    transferAddon: "p2p/dist/transfer/addon.js",
  };
  for (const [name, path] of Object.entries(loaders)) {
    const loader = join(unpacked, "lib/sampan/dist/node_modules/@sampan", path);
    const loads = `require(${JSON.stringify(loader)}).${name}() !== null`;
    match(await run(join(unpacked, "libexec", "node"), ["-p", loads]), /true/, `${name} is null`);
  }
  const buildPaths = ["-e", join(root, "packages"), "-e", "/sampan/toolchain-"];
  deepEqual(await tryRun("grep", ["-rlF", ...buildPaths, unpacked]), {
    code: 1,
    stdout: "",
    stderr: "",
  });

  const readJson = async (...path: string[]) => JSON.parse(await readFile(join(...path), "utf8"));
  const { packages } = await readJson(root, "package-lock.json");
  const directory = join(unpacked, "lib", "sampan");
  const manifests = await run("find", ["node_modules", "-name", "package.json"], { directory });
  const libraries = manifests.match(/^(\/?node_modules\/(@[^/]+\/)?[^/]+)+(?=\/package\.json$)/gm);
  ok(libraries !== null);
  for (const path of libraries) {
    equal((await readJson(directory, path, "package.json")).version, packages[path]?.version, path);
    ok(!packages[path].dev, `${path} is only for development`);
  }
}

/** The compile cache is enabled only for the bundle. */
export async function checkCompileCache(release: ReleaseUnderTest): Promise<void> {
  const shell = await createShell(asInstallation(release), { NODE_DEBUG_NATIVE: "COMPILE_CACHE" });
  await finish(shell, ["--version"]);
  match(await finish(shell, ["--version"]), /\/bundle\/process\.js was accepted/);
}

/** The clone's addon uses the system's RocksDB. Each of the two creates a set of databases. */
export async function checkDataExchange({ unpacked, folder }: ReleaseUnderTest): Promise<void> {
  const script = join(root, "packages", "rocksdb", "dist", "testing", "exchange-round.js");
  const system = { node: process.execPath, environment: {} };
  const bundled = {
    node: join(unpacked, "libexec", "node"),
    environment: { SAMPAN_ROCKSDB_ADDON: join(unpacked, "lib", "sampan_rocksdb.node") },
  };
  for (const pair of [
    [system, bundled],
    [bundled, system],
  ]) {
    const data = await mkdtemp(join(folder, "exchange-"));
    const versions: string[] = [];
    for (const [round, { node, environment }] of [...pair, ...pair].entries()) {
      const { stdout, stderr } = await tryRun(node, [script, data, String(round)], { environment });
      match(stdout, /^\d+\.\d+\.\d+$/, `round ${round} failed: ${stderr}`);
      versions.push(stdout);
    }
    console.log(`     RocksDB ${versions.join(", then ")}`);
  }
}

export async function checkTls(release: ReleaseUnderTest): Promise<void> {
  const installed = asInstallation(release);
  const shell = await createShell(installed, { SAMPAN_ADMIN_PASSWORD: password });
  const node = { ...shell, program: join(release.unpacked, "libexec", "node") };
  const subjects =
    "tls.getCACertificates().map((pem) => new crypto.X509Certificate(pem).subject).join()";
  match(await finish(node, ["--print", subjects]), /ISRG Root X1/);

  const { authority, certificate, key } = await issueCertificate(shell.home, "localhost");
  const address = await freeAddress();
  const url = `https://localhost:${address.split(":")[1]}`;
  const ports = ["--listen", address, "--admin-listen", "off", "--supernode-listen", "off"];
  const server = start(shell, ["up", ...ports, "--tls-certificate", certificate, "--tls-key", key]);
  const list = async (trust: Record<string, string>, code: number) => {
    const client = await createShell(installed, {
      SAMPAN_URL: url,
      SAMPAN_PASSWORD: password,
      ...trust,
    });
    return await finish(client, ["project", "list"], code);
  };
  try {
    await ready(`${url}/readyz`, authority, () => true);
    match(await list({}, 1), /not trusted/);
    match(await list({ NODE_EXTRA_CA_CERTS: authority }, 0), /library/);
    match(await list({ SSL_CERT_FILE: authority }, 0), /library/);
  } finally {
    await server.stop();
  }
}

/** Workers cannot share the embedded store, so the archive also runs a store for them. */
export async function checkWorkers(release: ReleaseUnderTest): Promise<void> {
  const installed = asInstallation(release);
  const [pd, status] = [await freeAddress(), await freeAddress()];
  const ports = [
    "--pd-listen",
    pd,
    "--store-listen",
    await freeAddress(),
    "--status-listen",
    status,
  ];
  const shell = await createShell(installed);
  const store = start(shell, ["kv", "up", ...ports]);
  try {
    await store.ready(`http://${status}/readyz`);
    await checkPushAndPull(installed, { SAMPAN_WORKERS: "2", SAMPAN_STORE: `tikv://${pd}` });
  } finally {
    await store.stop();
  }
}
