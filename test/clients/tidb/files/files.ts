// Runs TiDB's own SQL test files on unistore and on Sampan.

import assert from "node:assert/strict";
import type { Check } from "../../client.ts";
import type { TidbOptions } from "../servers.ts";
import { describe } from "./compare.ts";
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

const passingShareMin = 0.95;
const printedDifferencesMax = 5;

/** Runs the named files, such as `executor/insert`, or all of them. */
export function filesCheck(
  ports: { readonly tested: number; readonly unistore: number },
  chosen: readonly string[],
): Check {
  const check = async () => {
    const folder = await testFolder();
    const names = await namesIn(folder);
    for (const name of chosen) assert.ok(names.includes(name), `TiDB has no test file ${name}`);
    const count = { unistore: 0, both: 0 };
    for (const name of chosen.length > 0 ? chosen : names) {
      const onUnistore = await runFile(folder, name, ports.unistore);
      if (onUnistore.length > 0) {
        print(`${name} fails on unistore`, onUnistore.map(describe));
        continue;
      }
      const differences = await runFile(folder, name, ports.tested);
      count.unistore += 1;
      if (differences.length === 0) count.both += 1;
      print(`${name} ${differences.length === 0 ? "passes" : "FAILS"}`, differences.map(describe));
    }
    console.log(
      `     ${count.both} of the ${count.unistore} files that pass on unistore pass on Sampan`,
    );
    assert.ok(count.both / count.unistore >= passingShareMin, "too few files pass");
  };
  return {
    name: `passes ${passingShareMin * 100}% of the SQL files that pass on unistore`,
    run: check,
  };
}

function print(verdict: string, details: readonly string[]): void {
  console.log(`     ${verdict}`);
  for (const line of details.slice(0, printedDifferencesMax)) console.log(`       ${line}`);
  const more = details.length - printedDifferencesMax;
  if (more > 0) console.log(`       and ${more} more`);
}
