// Runs TiDB's own SQL test files on Sampan. A file that fails also runs on unistore, to show whether
// the store is the cause.

import assert from "node:assert/strict";
import type { Check } from "../../client.ts";
import type { TidbOptions } from "../servers.ts";
import { describe } from "./compare.ts";
import { knownFailures, unexpectedResults } from "./known-failures.ts";
import { namesIn, runFile, testFolder } from "./run-file.ts";

/** The server settings under which TiDB's results were recorded. */
export const recordedServer: Omit<TidbOptions, "pd"> = {
  settings: [
    "enable-table-lock = true",
    'performance.stats-lease = "0"',
    "tikv-client.async-commit.safe-window = 0",
    "tikv-client.async-commit.allowed-clock-drift = 0",
    "experimental.allow-expression-index = true",
  ],
  environment: { TZ: "Asia/Shanghai" },
};

const printedDifferencesMax = 5;

/** Runs the named files, such as `executor/insert`, or all of them. */
export function filesCheck(
  ports: { readonly tested: number; readonly unistore: number },
  chosen: readonly string[],
): Check {
  const check = async () => {
    const folder = await testFolder();
    const names = await namesIn(folder);
    for (const name of [...chosen, ...knownFailures.map(({ file }) => file)]) {
      assert.ok(names.includes(name), `TiDB has no test file ${name}`);
    }
    const failed: string[] = [];
    for (const name of chosen.length > 0 ? chosen : names) {
      const listed = knownFailures.filter(({ file }) => file === name);
      const unexpected = unexpectedResults(await runFile(folder, name, ports.tested), listed);
      if (unexpected.length === 0) {
        print(
          `${name} passes`,
          listed.map(({ line, reason }) => `except line ${line}: ${reason}`),
        );
        continue;
      }
      failed.push(name);
      print(`${name} FAILS`, unexpected);
      const onUnistore = await runFile(folder, name, ports.unistore);
      print(
        `on unistore, it ${onUnistore.length === 0 ? "passes" : "fails"}`,
        onUnistore.map(describe),
      );
    }
    assert.ok(failed.length === 0, `these do not match known-failures.ts: ${failed.join(", ")}`);
  };
  return { name: "passes the SQL files, with exactly the known failures", run: check };
}

function print(verdict: string, details: readonly string[]): void {
  console.log(`     ${verdict}`);
  for (const line of details.slice(0, printedDifferencesMax)) console.log(`       ${line}`);
  const more = details.length - printedDifferencesMax;
  if (more > 0) console.log(`       and ${more} more`);
}
