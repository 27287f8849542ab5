// Calls every read-only route and command, and the bulk operations, on a small and a tenfold
// installation. It prints the ranking and what it could not call, and returns the worst rows.

import { existsSync, mkdtempDisposableSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cheapHashesFile } from "#harness/cheap-hashes";
import { type BenchOptions, isChosen, type Row, row } from "../harness/result.ts";
import { type Call, measure, NotCalled } from "./call.ts";
import { excessMax, excessOf, type Measured, rank, renderRanking } from "./ranking.ts";

const publishedRows = 10;

export async function benchGrowth({ only, rounds }: BenchOptions): Promise<Row[]> {
  // Hashing the passwords of the users would take longer than all calls.
  createRequire(import.meta.url)(cheapHashesFile);
  // These modules load the whole registry, which other benchmarks should not carry.
  const { bulkAfterReads, bulkBeforeReads } = await import("./bulk.ts");
  const { otherPartCalls } = await import("./other-parts.ts");
  const { listCommandCalls } = await import("./commands.ts");
  const { openInstallation } = await import("./installation.ts");
  const { listRouteCalls } = await import("./routes.ts");

  // No figure includes the time of a sync, so use a tmpfs if there is one.
  const parent = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();
  using directory = mkdtempDisposableSync(join(parent, "sampan-growth-"));
  await using small = await openInstallation(join(directory.path, "small"), 1);
  await using large = await openInstallation(join(directory.path, "large"), 10);
  console.error(`seeded in ${process.uptime().toFixed(0)} s`);

  const commands = listCommandCalls();
  const later = [...listRouteCalls(), ...commands.calls, ...bulkAfterReads, ...otherPartCalls];
  const calls: Call[] = [...bulkBeforeReads, ...later.filter(({ name }) => isChosen(name, only))];
  const measured: Measured[] = [];
  const notCalled: string[] = [];
  // A run that is stopped still prints what it has measured, and deletes its files.
  const stop = new AbortController();
  process.on("SIGTERM", () => stop.abort(new NotCalled("the run was stopped")));
  for (const call of calls) {
    const { name, isBulk = false } = call;
    try {
      stop.signal.throwIfAborted();
      if (isBulk) console.error(`${process.uptime().toFixed(0)} s: ${name}`);
      const costs = {
        small: await measure(call, small, rounds),
        large: await measure(call, large, rounds),
      };
      // The next call must not pay for what this one left to do.
      if (isBulk) await Promise.all([small.untilIdle(), large.untilIdle()]);
      if (isChosen(name, only)) measured.push({ name, isBulk, ...costs });
    } catch (error) {
      if (!(error instanceof NotCalled)) throw error;
      notCalled.push(`${name}: ${error.message}`);
    }
  }

  const ranked = rank(measured);
  const growing = ranked.filter((each) => excessOf(each) > excessMax);
  console.error(renderRanking(ranked));
  console.error(`\n${growing.length} of ${ranked.length} calls grow faster than their result:`);
  console.error(renderRanking(growing));
  console.error(`\nNot called:\n${notCalled.join("\n")}`);
  for (const [reason, names] of only === "" ? commands.others : []) {
    const others = names.filter((name) => !calls.some((call) => call.name.startsWith(name)));
    console.error(`${others.join(", ")}: ${reason}`);
  }
  return ranked.slice(0, publishedRows).flatMap((each) => rowsOf(each, rounds));
}

function rowsOf(each: Measured, rounds: number): Row[] {
  const { name: work, large } = each;
  const figures = {
    "CPU ms": large.cpuMs,
    "HTTP requests": large.requests,
    "store reads": large.reads,
    "keys read": large.keys,
    "growth / result's": excessOf(each),
  };
  return Object.entries(figures).map(([unit, figure]) =>
    row({ work, unit, better: "less", rounds: each.isBulk ? 1 : rounds }, [figure], null),
  );
}
