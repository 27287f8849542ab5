// `npm run clients -- release`: builds a release and uses its files. Prints one line for each check,
// and the counts on the last line.

import { mkdir, mkdtemp, readFile, realpath, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { errorMessage } from "@sampan/env";
import { interruptions, isInstalled, run, tryRun } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { checkScan } from "../package/scan.ts";
import { timed } from "../suite.ts";
import {
  asInstallation,
  checkCompileCache,
  checkContents,
  checkDataExchange,
  checkTls,
  checkWorkers,
} from "./archive.ts";
import { checkInRoot } from "./archive-root.ts";
import { checkDebServices, checkDebTakesOver } from "./deb.ts";
import { checkIndex } from "./image-index.ts";
import type { ReleaseUnderTest } from "./release.ts";
import { createOldGlibcRoot, createRoot } from "./root.ts";
import { checkSboms } from "./sbom.ts";

interface Check {
  readonly name: string;
  /** Also runs with `--short`, so it may use only the archive. */
  readonly short?: boolean;
  readonly needsRoot?: boolean;
  run(release: ReleaseUnderTest): Promise<unknown>;
}

const checks: readonly Check[] = [
  {
    name: "archive: is under 80 MB, with the locked libraries and no build path",
    short: true,
    run: checkContents,
  },
  {
    name: "archive: shares databases with the system's RocksDB",
    short: true,
    run: checkDataExchange,
  },
  {
    name: "archive: runs a registry, an agent and a store on glibc 2.28",
    short: true,
    needsRoot: true,
    run: async (release) => checkInRoot(release, await createOldGlibcRoot(release.folder)),
  },
  {
    name: "archive: runs a registry, an agent and a store in a minimal Debian",
    needsRoot: true,
    run: async (release) => checkInRoot(release, await createRoot(release.folder)),
  },
  { name: "archive: runs the bundle, from the compile cache", short: true, run: checkCompileCache },
  { name: "archive: serves with two workers", run: checkWorkers },
  { name: "archive: scans an image", run: (release) => checkScan(asInstallation(release)) },
  {
    name: "archive: trusts the public CAs, and a private one if told to",
    short: true,
    run: checkTls,
  },
  {
    name: "deb: takes over the user, settings and data of 0.2.0",
    needsRoot: true,
    run: checkDebTakesOver,
  },
  {
    name: "deb: installs, upgrades and uninstalls under systemd, and leaves the data",
    needsRoot: true,
    run: checkDebServices,
  },
  { name: "index: is pushed to a registry, which serves each platform's image", run: checkIndex },
  {
    name: "sbom: the checksums match, and each SBOM lists what Syft finds",
    needsRoot: true,
    run: checkSboms,
  },
];

const usage = `usage: npm run clients -- release [TEXT…] [--short]

  TEXT     run only the checks whose name contains this
  --short  build only the archive, and run its main checks

CLIENTS_RELEASE=DIR tests the release in that folder instead of building one.
`;
const buildTimeoutMs = 1_800_000;

const { selected, short } = readOptions();
const score = { passed: 0, failed: 0, skipped: 0 };
let isInterrupted = false;
for (const signal of interruptions) process.on(signal, () => (isInterrupted = true));

const folder = await realpath(await mkdtemp(join(tmpdir(), "sampan-release-test-")));
try {
  await runChecks();
} finally {
  await rm(folder, { recursive: true });
}
console.log(`${score.passed} passed, ${score.failed} failed, ${score.skipped} skipped`);
process.exitCode = score.failed === 0 && !isInterrupted ? 0 : 1;

async function runChecks(): Promise<void> {
  const given = process.env["CLIENTS_RELEASE"];
  if (!given && !isInstalled("micromamba")) {
    for (const { name } of selected) skip(`${name}: micromamba is not installed`);
    return;
  }
  const files = resolve(given || join(folder, "files"));
  const { version } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));
  const archive = join(files, `sampan-${version}-linux-${process.arch}.tar.gz`);
  const unpacked = join(folder, "unpacked");
  await attempt("the release is built, and its archive unpacks", async () => {
    const build = [
      join(root, "tools/dist/release/main.js"),
      "--output",
      files,
      ...(short ? ["archive"] : []),
    ];
    if (!given) await run(process.execPath, build, { timeoutMs: buildTimeoutMs });
    await mkdir(unpacked);
    await run("tar", ["-xzf", archive, "--strip-components=1", "-C", unpacked]);
  });
  if (score.failed > 0) return;
  const canMount =
    isInstalled("unshare") && (await tryRun("unshare", ["--mount", "true"])).code === 0;
  for (const check of selected) {
    if (isInterrupted) return;
    if (check.needsRoot && !canMount) skip(`${check.name}: needs root and unshare`);
    else await attempt(check.name, () => check.run({ files, archive, unpacked, folder }));
  }
}

async function attempt(name: string, body: () => Promise<unknown>): Promise<void> {
  const passed = await timed(name, async () => void (await body()));
  score[passed ? "passed" : "failed"]++;
}

function skip(text: string): void {
  console.log(`skip ${text}`);
  score.skipped++;
}

function readOptions(): { selected: Check[]; short: boolean } {
  try {
    const flag = { type: "boolean", default: false } as const;
    const { values, positionals } = parseArgs({
      options: { short: flag, help: flag },
      allowPositionals: true,
    });
    const selected = checks
      .filter((check) => check.short || !values.short)
      .filter(
        ({ name }) => positionals.length === 0 || positionals.some((text) => name.includes(text)),
      );
    if (selected.length === 0) throw new Error(`no check matches ${positionals.join(" or ")}`);
    if (!values.help) return { selected, short: values.short };
    process.stdout.write(usage);
    return process.exit(0);
  } catch (error) {
    process.stderr.write(`${errorMessage(error)}\n${usage}`);
    return process.exit(2);
  }
}
