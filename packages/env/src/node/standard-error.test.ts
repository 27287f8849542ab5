import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync } from "node:fs";
import { text } from "node:stream/consumers";
import { test } from "node:test";

const lineCount = 6_000;

/** Starts a process that logs 6 MB, reports that on standard output, and exits at the end of its input. */
function startLogging(stderr: "pipe" | number, prelude = "") {
  const program = `
    import { spawnSync } from "node:child_process";
    import { createNodeLog } from ${JSON.stringify(new URL("./log.js", import.meta.url).href)};
    const { log, flush } = createNodeLog("test", { level: "info", format: "json" });
    ${prelude}
    for (let n = 0; n < ${lineCount}; n += 1) log.info("x".repeat(1000), { n });
    console.log("logged");
    process.stdin.on("end", flush).resume();`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    stdio: ["pipe", "pipe", stderr],
    timeout: 60_000,
  }) as ChildProcessWithoutNullStreams;
  const exited = once(child, "exit");
  const logged = Promise.race([
    once(child.stdout, "data"),
    exited.then(() => assert.fail("the process did not get past its log lines")),
  ]);
  return { child, logged, exited };
}

test("a stalled reader stops nothing, and gets whole lines and the number dropped", async () => {
  const { child, logged } = startLogging("pipe");
  await logged;
  const output = text(child.stderr);
  child.stdin.end();
  const lines = (await output)
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  const report = lines.pop();
  assert.match(report.msg, /^dropped log lines/);
  assert.equal(lines.length + report.lines, lineCount);
  assert.ok(lines.length > 3_000);
  assert.ok(lines.every((line, index) => index === 0 || line.n > lines[index - 1].n));
});

test("a process exits although its reader stalls, also after a child has shared the pipe", async () => {
  const share = `log.info("first"); spawnSync("true", { stdio: "inherit" });`;
  const { child, logged, exited } = startLogging("pipe", share);
  await logged;
  child.stdin.end();
  assert.deepEqual(await exited, [0, null]);
  child.stderr.destroy();
});

test("a process that exits without a flush still writes the lines that wait", async () => {
  const { child, logged } = startLogging("pipe", `process.stdin.on("end", () => process.exit());`);
  await logged;
  // The exit begins while the pipe is full.
  child.stdin.end();
  await once(child.stdin, "close");
  assert.match((await text(child.stderr)).slice(-200), /dropped log lines/);
});

test("a full disk under the log does not end the process", {
  skip: !existsSync("/dev/full") && "needs /dev/full",
}, async (context) => {
  const full = openSync("/dev/full", "w");
  context.after(() => closeSync(full));
  const { child, logged, exited } = startLogging(full);
  await logged;
  child.stdin.end();
  assert.deepEqual(await exited, [0, null]);
});
