// `npm run postgres [-- PATH…]`: runs the tests that need PostgreSQL, then the registry tests that
// match the paths with PostgreSQL as their store. The last line counts the tests.

import { fileURLToPath } from "node:url";
import { startPostgres } from "@sampan/kv/postgres/testing";
import { tryRun } from "../harness/command.ts";
import { callsMax, faults, incidents } from "./failing-relays.ts";
import { ensurePgBouncer, ensurePostgres } from "./install.ts";

const runner = fileURLToPath(new URL("../../../tools/dist/test.js", import.meta.url));
const runTimeoutMs = 2 * 3_600_000;
const callsPerRun = 50;
const score = { passed: 0, failed: 0, skipped: 0 };

try {
  await runSuite(process.argv.slice(2));
} catch (error) {
  console.log(`FAIL ${error instanceof Error ? error.message : String(error)}`);
  score.failed += 1;
}
console.log(`${score.passed} passed, ${score.failed} failed, ${score.skipped} skipped`);
process.exitCode = score.failed === 0 ? 0 : 1;

async function runSuite(registryTests: readonly string[]): Promise<void> {
  const missing = await ensurePostgres();
  if (missing !== null) {
    console.log(`skip PostgreSQL: ${missing}`);
    score.skipped += 1;
    return;
  }
  const noPooler = await ensurePgBouncer();
  if (noPooler !== null) console.log(`skip PgBouncer: ${noPooler}`);
  const paths = ["kv/src/postgres", "test/postgres", "compatibility/postgres-data"];
  await runTests(paths, { SAMPAN_TEST_POSTGRES: "1" });
  if (process.env["SAMPAN_SOAK"] === "1") await failEachCall();
  if (registryTests.length === 0) return;
  const server = await startPostgres({ settings: { max_connections: "500" } });
  try {
    const url = await server.createDatabase();
    await runTests(registryTests, { SAMPAN_TEST_STORE: "postgres", SAMPAN_TEST_POSTGRES_URL: url });
  } finally {
    await server.close();
  }
}

/** A whole search could exceed the time limit of a test file. */
async function failEachCall(): Promise<void> {
  for (const search of incidents.flatMap((each) => faults.map((fault) => `${each}-${fault}`))) {
    for (let first = 0; first < callsMax; first += callsPerRun) {
      await runTests(["test/postgres/failed-calls"], {
        SAMPAN_TEST_POSTGRES: "1",
        SAMPAN_TEST_FAIL_EACH: `${search}:${first}:${first + callsPerRun}`,
      });
    }
  }
}

async function runTests(paths: readonly string[], environment: Record<string, string>) {
  const options = { environment, timeoutMs: runTimeoutMs };
  const { code, stdout, stderr } = await tryRun(process.execPath, [runner, ...paths], options);
  console.log(stderr + stdout);
  const counts = [...stdout.matchAll(/^(\d+) passed, (\d+) failed, (\d+) skipped/gm)].at(-1) ?? [];
  const [passed = 0, failed = 0, skipped = 0] = counts.slice(1).map(Number);
  score.passed += passed;
  score.failed += Math.max(failed, code !== 0 || passed === 0 ? 1 : 0);
  score.skipped += skipped;
}
