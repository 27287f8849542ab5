// `npm run s3`: runs the blob conformance suite, a registry's recycle bin and the guide to moving blobs
// against SeaweedFS. The last line counts the tests.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Score } from "../clients/suite.ts";
import { interruptions, tryRun } from "../harness/command.ts";
import { findWeed, startSeaweedFs } from "./seaweedfs.ts";

const suiteTimeoutMs = 600_000;

const score = await runSuite().catch((error: unknown): Score => {
  console.log(`FAIL ${error instanceof Error ? error.message : String(error)}`);
  return { passed: 0, failed: 1, skipped: 0 };
});
console.log(`${score.passed} passed, ${score.failed} failed, ${score.skipped} skipped`);
process.exitCode = score.failed === 0 ? 0 : 1;

async function runSuite(): Promise<Score> {
  const weed = await findWeed();
  if (weed === null) {
    console.log("skip SeaweedFS: neither weed nor micromamba is installed");
    return { passed: 0, failed: 0, skipped: 1 };
  }
  // A signal kills the tests (command.ts). This process stays to stop the server.
  for (const signal of interruptions) process.on(signal, () => {});
  const folder = await mkdtemp(join(tmpdir(), "sampan-s3-"));
  try {
    const server = await startSeaweedFs(weed, folder);
    try {
      const place = JSON.stringify(server.place);
      // The files mostly wait, so they run together.
      const scores = await Promise.all(
        ["conformance.js", "undo.js", "moving-blobs.js"].map((file) => runTests(file, place)),
      );
      const sum = (key: keyof Score) => scores.reduce((total, each) => total + each[key], 0);
      return { passed: sum("passed"), failed: sum("failed"), skipped: sum("skipped") };
    } finally {
      await server.stop();
    }
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function runTests(file: string, place: string): Promise<Score> {
  const tests = fileURLToPath(new URL(file, import.meta.url));
  const result = await tryRun(process.execPath, ["--test-reporter=spec", tests, place], {
    environment: { NO_COLOR: "1", AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: "true" },
    timeoutMs: suiteTimeoutMs,
  });
  console.log(result.stdout + result.stderr);
  const count = (name: string): number =>
    Number(new RegExp(`^ℹ ${name} (\\d+)$`, "m").exec(result.stdout)?.[1] ?? 0);
  const passed = count("pass");
  const isBroken = result.code !== 0 || passed + count("skipped") === 0;
  return { passed, failed: Math.max(count("fail"), isBroken ? 1 : 0), skipped: count("skipped") };
}
