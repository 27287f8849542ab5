// Runs the commands in the `sh` blocks of the get-started pages and the README, in order, on loopback.
//
// `sampan` runs in this process. Servers get free ports and temporary directories, and a local registry
// stands in for docker.io, and a directory for OSV. A line that an earlier page has is skipped.

import { equal, fail, match, ok, rejects } from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { bytesSource } from "@sampan/oci/remote";
import { buildImage } from "@sampan/oci/testing";
import { filesLayer, osRelease, osvRecord, writeFeed } from "@sampan/scanner/testing";
import { main, type Terminal } from "sampan";
import { createRecordingTerminal } from "../compatibility/terminal.ts";
import { isInstalled, run as runProgram } from "../harness/command.ts";
import { root } from "../harness/root.ts";
import { waitFor } from "../harness/wait.ts";
import { type RegistryWorld, startRegistryWorld } from "./registry-world.ts";

const password = "Readme-password-1";
/** Sampan knows no end of life for this release, so the policy accepts it on any date. */
const release = "3.99";
const image = buildImage([
  filesLayer({
    "etc/os-release": osRelease("alpine", `${release}.0`),
    "lib/apk/db/installed": "P:busybox\nV:1.37.0-r0\n",
  }),
]);
const advisory = osvRecord({
  id: "CVE-2026-0001",
  ecosystem: `Alpine:v${release}`,
  name: "busybox",
  fixed: "1.37.0-r1",
  severity: "LOW",
});

const { version } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));

/** The release and package suites install Sampan. The last two lines build this clone. */
const installLines = [
  `tar -xzf sampan-${version}-linux-x64.tar.gz`,
  `export PATH="$PWD/sampan-${version}-linux-x64/bin:$PATH"`,
  `npm install -g ./sampan-${version}.tgz`,
  "npm pack",
  "npm uninstall -g sampan",
  "npm start",
  "npm test",
];

async function readCommands(): Promise<string[]> {
  const read = (path: string) => readFile(join(root, path), "utf8");
  const [, part = ""] = /^## Get started\n(.*?)^## /ms.exec(await read("docs/README.md")) ?? [];
  const paths = [...part.matchAll(/\]\((.*?)\)/g)].map(([, link]) => `docs/${link}`);
  ok(paths.length > 0);
  const pages = await Promise.all([...paths, "README.md"].map(read));
  const commands: string[] = [];
  for (const page of pages) {
    const lines = [...page.matchAll(/^ *```sh\n(.*?)^ *```/gms)]
      .flatMap(([, block = ""]) => block.replaceAll("\\\n", "").trim().split("\n"))
      .map((line) => line.replace(/\s+#.*/, "").trim())
      .map((line) => line.replace(/^npx sampan /, "sampan "));
    commands.push(...lines.filter((line) => !commands.includes(line)));
  }
  return commands;
}

async function pushAlpine(hub: RegistryWorld): Promise<void> {
  const repository = hub.remote(hub.admin).repository("library/alpine" as RepositoryName);
  for (const blob of [...image.layers, image.config]) {
    ok((await repository.pushBlob(blob.digest, bytesSource(blob.bytes))).ok);
  }
  ok((await repository.putManifest({ type: "tag", tag: "3" as Tag }, image.manifest)).ok);
}

function secretIn(output: string): string {
  return /shown only once: (\S+)/.exec(output)?.[1] ?? fail(`no secret in: ${output}`);
}

test("the commands of the get-started pages and the README work as written", async (context) => {
  const home = await mkdtemp(join(tmpdir(), "sampan-readme-"));
  const hub = await startRegistryWorld();
  const stopping = new AbortController();
  const servers: Promise<number>[] = [];
  context.after(async () => {
    stopping.abort();
    await Promise.all(servers);
    await hub.close();
    process.chdir(root);
    await rm(home, { recursive: true });
  });
  await pushAlpine(hub);
  const feed = join(home, "feed");
  await writeFeed(feed, { Alpine: [advisory] });
  process.chdir(home);

  const registry = await freeAddress();
  const admin = await freeAddress();
  const supernode = await freeAddress();
  const pd = await freeAddress();
  const anyPort = "127.0.0.1:0";
  const user = { HOME: home, XDG_RUNTIME_DIR: home };
  const client = { ...user, SAMPAN_DATA: join(home, "registry"), SAMPAN_PD: pd };
  const serverSettings: Record<string, Record<string, string>> = {
    "sampan up": {
      SAMPAN_DATA: client.SAMPAN_DATA,
      SAMPAN_LISTEN: registry,
      SAMPAN_ADMIN_LISTEN: admin,
      SAMPAN_SUPERNODE_LISTEN: supernode,
      SAMPAN_ADMIN_PASSWORD: password,
      SAMPAN_ADVISORY_FEED: feed,
    },
    "sampan agent join 127.0.0.1:8002 --token join_…": {
      SAMPAN_DATA: join(home, "agent"),
      SAMPAN_LISTEN: anyPort,
      SAMPAN_ADMIN_LISTEN: anyPort,
      SAMPAN_PIECES_LISTEN: anyPort,
    },
    "sampan kv up": {
      SAMPAN_DATA: join(home, "kv"),
      SAMPAN_PD_LISTEN: pd,
      SAMPAN_STORE_LISTEN: anyPort,
      SAMPAN_STATUS_LISTEN: anyPort,
    },
  };

  /** Returns the output of a command when it has succeeded, or of a server when it is ready. */
  function runSampan(line: string, args: string[]): Promise<string> {
    const settings = serverSettings[line];
    const recorded = createRecordingTerminal();
    const output = () => recorded.stdout.join("");
    return new Promise((resolve, reject) => {
      const terminal: Terminal = {
        ...recorded,
        environment: settings ? { ...user, ...settings, SAMPAN_DRAIN_TIMEOUT: "0s" } : client,
        out(text) {
          recorded.out(text);
          if (settings && /is (ready|running)/.test(text)) resolve(output());
        },
        ask: async () =>
          line.includes("robot$") ? secretIn(outputOf("sampan robot create")) : password,
        stopSignal: () => stopping.signal,
      };
      const exited = main(args, terminal);
      if (settings) servers.push(exited);
      exited.then((code) => {
        if (code === 0) resolve(output());
        else reject(new Error(`${line} exited with ${code}: ${recorded.stderr.join("")}`));
      }, reject);
    });
  }

  const outputs = new Map<string, string>();
  const outputOf = (start: string) =>
    [...outputs].find(([line]) => line.startsWith(start))?.[1] ?? "";
  for (const line of await readCommands()) {
    if (installLines.includes(line)) continue;
    const local = line
      .replaceAll("127.0.0.1:8080", registry)
      .replaceAll("127.0.0.1:8002", supernode)
      .replaceAll("docker.io", hub.url.host)
      .replace("swarm nodes", `swarm nodes --admin ${admin}`)
      .replace("join_…", () => /join_\S+/.exec(outputOf("sampan supernode token"))?.[0] ?? "");
    // The line is split at spaces, which is only right without other shell syntax than a quoted word.
    match(local, /^(?:[\w@:./=, -]|'[^' ]*')+$/);
    for (const [, host] of local.matchAll(/[ /]([\w-]+\.[\w.:-]+|localhost[:\d]*)\//g)) {
      ok(host === registry || host === hub.url.host, `${line} names a host that has no stand-in`);
    }
    const [program = "", ...args] = local.replaceAll("'", "").split(/ +/);
    if (program === "sampan") {
      // An agent connects to its supernode just after it reports that it is running.
      const until = () => line !== "sampan swarm nodes" || outputOf(line).includes("127.0.0.1:");
      await waitFor(line, async () => outputs.set(line, await runSampan(line, args)), { until });
    } else if (program === "skopeo") {
      const skip = !isInstalled("skopeo") && "needs skopeo";
      await context.test(line, { skip }, async () => {
        const environment = { ...user, PATH: process.env["PATH"] ?? "" };
        const stdout = await runProgram(program, args, { environment, inheritEnvironment: false });
        equal(JSON.parse(stdout).Digest, image.manifest.digest);
      });
    } else {
      fail(`this test cannot run: ${line}`);
    }
  }

  ok(outputOf("sampan artifact list").includes(image.manifest.digest.slice(7, 15)));
  match(outputOf("sampan scan run"), /CVE-2026-0001/);
  match(outputOf("sampan artifact show"), /release/);
  const run = (line: string) => runSampan(line, line.split(" "));
  const copy = (from: string, to: string) =>
    run(`artifact copy ${registry}/${from} ${registry}/${to}`);
  await copy("team-a/app:1.0", "library/app:1.0");
  await copy("library/alpine:3", "team-a/unsigned:1.0");
  await run("scan run team-a/unsigned:1.0");
  await rejects(copy("team-a/unsigned:1.0", "library/unsigned:1.0"), /signature policy/);
  const actions = await run("audit list --project team-a --by robot$team-a+ci");
  match(actions, /team-a\/app:1\.0/);
  ok(outputOf("sampan supernode token").includes(`agent join ${supernode} --token join_`));
  match(outputOf("sampan preheat"), /on 1 of 1 nodes/);
  equal(outputOf("sampan kv get").trim(), "world");
});
