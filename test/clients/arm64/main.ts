// `npm run clients -- arm64`: cross-compiles the arm64 image, runs it under qemu-user, and passes data
// between it and this machine. Prints one line for each check, and the counts on the last line.

import { mkdtemp, readFile, realpath, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { isInstalled, run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { install } from "../install.ts";
import { timed } from "../suite.ts";
import { type Machine, qemuNeed, unpackImage } from "./emulator.ts";
import { canRegisterQemu, checkEntryPoint } from "./entry-point.ts";
import { checkDatabases, checkServers } from "./exchange.ts";

const usage = `usage: npm run clients -- arm64 [TEXT…]

  TEXT  run only the checks whose name contains this

CLIENTS_RELEASE=DIR tests the image in that folder instead of building one.`;
const buildTimeoutMs = 1_800_000;
const x64: Machine = {
  name: "x86-64",
  node: [process.execPath],
  sampan: join(root, "packages/cli/bin/sampan.cjs"),
  environment: {},
};

interface Check {
  readonly name: string;
  whySkipped?(): Promise<string | null>;
  run(arm64: Machine): Promise<void>;
}

const checks: readonly Check[] = [
  {
    name: "entry point: starts in the image's own files",
    whySkipped: async () =>
      (await canRegisterQemu()) ? null : "needs Linux 6.7 and user namespaces",
    run: () => checkEntryPoint(join(folder, "root")),
  },
  {
    name: "databases: pass between the architectures after a kill",
    run: async (arm64) => {
      await checkDatabases([x64, arm64, x64], folder);
      await checkDatabases([arm64, x64], folder);
    },
  },
  {
    name: "to arm64: it pushes, pulls through an agent and commits, on the data of x86-64",
    run: (arm64) => checkServers([x64, arm64, x64], folder),
  },
  {
    name: "from arm64: x86-64 opens a registry, an agent's cache and a store that it created",
    run: (arm64) => checkServers([arm64, x64], folder),
  },
];

const texts = process.argv.slice(2);
const selected = checks.filter(
  ({ name }) => texts.length === 0 || texts.some((text) => name.includes(text)),
);
if (selected.length === 0) {
  console.error(usage);
  process.exit(texts.includes("--help") ? 0 : 2);
}
const score = { passed: 0, failed: 0, skipped: 0 };
const folder = await realpath(await mkdtemp(join(tmpdir(), "sampan-arm64-")));
try {
  await runChecks();
} finally {
  await rm(folder, { recursive: true });
}
console.log(`${score.passed} passed, ${score.failed} failed, ${score.skipped} skipped`);
process.exitCode = score.failed === 0 ? 0 : 1;

async function runChecks(): Promise<void> {
  if (process.arch !== "x64" || !isInstalled("apt-get")) {
    for (const { name } of selected) skip(`${name}: needs x86-64 and apt-get`);
    return;
  }
  let arm64: Machine | undefined;
  await attempt("the addons are cross-compiled, and the image unpacks", async () => {
    await install([qemuNeed, { command: "skopeo", packages: ["skopeo"] }]);
    const given = process.env["CLIENTS_RELEASE"];
    const files = resolve(given || join(folder, "files"));
    const build = [join(root, "tools/dist/release/main.js"), "arm64", "--output", files];
    if (!given) await run(process.execPath, build, { timeoutMs: buildTimeoutMs });
    const { version } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));
    arm64 = await unpackImage(
      join(files, `sampan-${version}-linux-arm64.oci.tar`),
      join(folder, "root"),
    );
  });
  const machine = arm64;
  if (machine === undefined) return;
  for (const check of selected) {
    const why = await check.whySkipped?.();
    if (why) skip(`${check.name}: ${why}`);
    else await attempt(check.name, () => check.run(machine));
  }
}

async function attempt(name: string, body: () => Promise<void>): Promise<void> {
  score[(await timed(name, body)) ? "passed" : "failed"]++;
}

function skip(text: string): void {
  console.log(`skip ${text}`);
  score.skipped++;
}
