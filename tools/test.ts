// `npm test`: runs the tests that need nothing but this clone. Arguments select files by a part of their
// path. With `--rewrite`, scenario scripts and generated pages are updated instead of compared.

import { setMaxListeners } from "node:events";
import { availableParallelism } from "node:os";
import { whyNoToolchain } from "./release/toolchain.ts";
import { slowTests, soakTests } from "./suites/slow-tests.mjs";
import { ownProcessComment, planBatches } from "./test-runner/batches.ts";
import { runTestFiles } from "./test-runner/run-files.ts";
import { renderSummary } from "./test-runner/summary.ts";
import { readTree, treeFiles } from "./tree.ts";

/** Only there to end a file that hangs, so it is generous enough for a busy machine. */
const idleTimeoutMs = 1_200_000;
/** Many files spend much of their time waiting, so there are more of them than cores. */
const concurrentFiles = availableParallelism() + 2;

const flags = ["--isolate", "--no-slow", "--release", "--rewrite", "--slow", "--verbose"];
const args = process.argv.slice(2);
const rewrite = args.includes("--rewrite");
const slow = args.includes("--slow");
const parts = args.filter((arg) => !arg.startsWith("--"));
const usage = `usage: npm test [-- [PART…] [--slow | --no-slow] [--release]
                   [--isolate] [--verbose] [--rewrite]]

  PART       run only the test files whose path contains this; without it all run, except for
             the slow ones
  --slow     run the slow test files
  --no-slow  leave out the slow ones, even if a PART matches them
  --release  use the Node and RocksDB of the release archive, and fail on a deprecation
             warning; needs micromamba
  --isolate  run each file in a process of its own
  --verbose  also show the skipped tests, and the output of the files that pass
  --rewrite  update the expected output of scenario scripts and the generated pages
  --help     show this help`;
if (args.includes("--help")) {
  console.log(usage);
  process.exit(0);
}
const unknown = args.find((arg) => arg.startsWith("-") && !flags.includes(arg));
if (unknown !== undefined) {
  console.error(`unknown option ${unknown}\n\n${usage}`);
  process.exit(2);
}

const noSlow = args.includes("--no-slow");
if (slow && noSlow) {
  console.error(`--slow and --no-slow exclude each other\n\n${usage}`);
  process.exit(2);
}

const isDefaultRun = parts.length === 0 && !slow;
function isSelected(path: string): boolean {
  if ((isDefaultRun || noSlow) && [...slowTests, ...soakTests].includes(path)) return false;
  if (isDefaultRun || (slow && slowTests.includes(path))) return true;
  return parts.some((part) => path.includes(part));
}
const files = treeFiles().filter((path) => path.endsWith(".test.ts") && isSelected(path));
if (files.length === 0) {
  console.error(`no test file matches ${parts.join(" or ")}`);
  process.exit(2);
}

// Tests talk only to servers of their own, some of them under names that a proxy would intercept.
const inherited = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(?:https?|all|no)_proxy$/i.test(name)),
);

// bootstrap.mjs has started this program on the release's Node, if that can be installed.
const isOnRelease = args.includes("--release");
const whyNoRuntime = isOnRelease ? whyNoToolchain() : null;
if (whyNoRuntime !== null) {
  console.log(`skip ${whyNoRuntime}\n0 passed, 0 failed, ${files.length} skipped`);
  process.exit(0);
}

const interrupted = new AbortController();
setMaxListeners(concurrentFiles, interrupted.signal);
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => interrupted.abort());
const batches = planBatches(
  files,
  (file) => args.includes("--isolate") || ownProcessComment.test(readTree(file)),
);
const results = await runTestFiles(batches, {
  concurrency: concurrentFiles,
  timeoutMs: idleTimeoutMs,
  environment: { ...inherited, ...(rewrite ? { SAMPAN_REWRITE: "1" } : {}) },
  signal: interrupted.signal,
  verbose: args.includes("--verbose"),
  failsOnDeprecation: isOnRelease,
  write: (text) => process.stdout.write(text),
});
if (isDefaultRun) console.log(`${slowTests.length} slow files were left out: npm test -- --slow`);
process.stdout.write(renderSummary(results));
process.exitCode = results.some(({ failed }) => failed > 0) || interrupted.signal.aborted ? 1 : 0;
