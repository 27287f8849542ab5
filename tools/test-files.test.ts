import { deepEqual, doesNotMatch, match } from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { runTestFiles } from "./test-files.ts";

/** Runs the given sources as test files. Each can call `test` and import "./helper.test.mjs". */
async function run(context: TestContext, sources: Record<string, string>, timeoutMs = 300_000) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-report-"));
  context.after(() => rm(directory, { recursive: true }));
  const write = async (name: string, source: string) => {
    const path = join(directory, `${name}.test.mjs`);
    await writeFile(path, `import test from "node:test"; ${source}`);
    return path;
  };
  await write("helper", 'export const declare = () => test("shared", () => { throw "no"; });');
  const files = await Promise.all(Object.entries(sources).map((entry) => write(...entry)));
  let output = "";
  const counts = await runTestFiles(files, {
    concurrency: 4,
    timeoutMs,
    environment: process.env,
    signal: new AbortController().signal,
    write: (text) => {
      output += text;
    },
  });
  return { counts, output };
}

test("each file is reported with its own results, and one that crashes fails", async (context) => {
  const { counts, output } = await run(context, {
    good: 'test("a", () => {}); test("b", { skip: "needs a file" }, () => {});',
    helped: 'import { declare } from "./helper.test.mjs"; declare();',
    bad: 'test("a", () => { throw new Error("wrong sum"); });',
    absent: 'import "./nothing.mjs";',
    late: 'test("a", () => {}); process.exitCode = 3;',
    early: 'test("a", () => process.exit(0));',
    rejected: 'test("a", () => void Promise.reject(new Error("not handled")));',
    stray: 'test("a", () => void setImmediate(() => { throw new Error("stray error"); }));',
  });
  match(output, /^ok .*good.test.mjs {2}1 passed, 1 skipped {2}/m);
  match(output, /^skip .*good.test.mjs: b \(needs a file\)$/m);
  match(output, /^FAIL .*helped.test.mjs: shared$/m);
  match(output, /^FAIL .*bad.test.mjs: a\n +Error: wrong sum$/m);
  match(output, /^FAIL .*bad.test.mjs {2}0 passed, 1 failed {2}/m);
  match(output, /^FAIL .*absent.test.mjs {2}0 passed, ended with exit code 1 {2}/m);
  match(output, /^FAIL .*late.test.mjs {2}1 passed, ended with exit code 3 {2}/m);
  match(output, /^FAIL .*early.test.mjs {2}0 passed, reported no results {2}/m);
  match(
    output,
    /stray.test.mjs: .*stray error.*\nFAIL .*stray.test.mjs {2}1 passed, ended with exit code 1/,
  );
  match(output, /^FAIL .*rejected.test.mjs {2}1 passed, ended with exit code 1 {2}/m);
  deepEqual(counts, { passed: 4, failed: 7, skipped: 1 });
});

test("what a file writes is shown only if it fails", async (context) => {
  const { output } = await run(context, {
    good: 'test("a", () => console.error(new Error("provoked")));',
    bad: 'test("a", () => { console.error("a clue"); throw new Error("wrong sum"); });',
  });
  doesNotMatch(output, /provoked/);
  match(output, /a clue/);
});

test("a file that hangs is killed and fails", async (context) => {
  const { counts, output } = await run(context, { hung: "setInterval(() => {}, 1000);" }, 100);
  match(output, /^FAIL .*hung.test.mjs {2}0 passed, timed out after 0.1 s {2}/m);
  deepEqual(counts, { passed: 0, failed: 1, skipped: 0 });
});
