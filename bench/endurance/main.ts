// The endurance test: runs a whole installation under a steady load, and fails if a process grows.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { errorMessage } from "@sampan/env";
import { interruptions } from "#harness/command";
import { createMix } from "./mix.ts";
import { repeat, sleepUntil } from "./pace.ts";
import { conclude, printProgress, type Run, save } from "./report.ts";
import { createServers, measure } from "./servers.ts";
import { type Site, startSite } from "./site.ts";
import { growthPercentMax } from "./trend.ts";

const sampleMs = 30_000;
/** The agents' join token lasts a day. */
const minutesMax = 1_200;
const usage = `usage: npm run endurance -- [--minutes N] [--json FILE]

Runs a registry, a supernode, agents, PD and three stores under a steady load. Fails if the heap after
a collection, the RSS or the descriptors of a process grow by over ${growthPercentMax}% in the second half.
The RSS leaves out mapped files and the allocator's free pages, and
the descriptors leave out RocksDB's table files.

  --minutes N  the duration (default: 45); below about 40, caches still fill in the second half
  --json FILE  where to save the samples and the verdict (default: build/endurance.json)`;

const { minutes, file } = readCommandLine();
const run: Run = { node: process.version, minutes, load: [], samples: {} };
save(run, file);
const directory = mkdtempSync(join(tmpdir(), "sampan-endurance-"));
console.log(`starting the servers in ${directory}, which is kept if the run fails`);
const servers = createServers(directory);
const stop = new AbortController();
for (const name of interruptions) process.on(name, () => stop.abort(new Error("interrupted")));
try {
  await endure(await startSite(servers, directory));
} finally {
  await servers.killAll();
}
if (conclude(run, file)) rmSync(directory, { recursive: true });
else process.exitCode = 1;

async function endure(site: Site): Promise<void> {
  const loads = (await createMix(site)).map((work) => {
    const tally = { name: work.name, done: 0, skipped: 0, failed: 0, wrong: 0 };
    run.load.push(tally);
    return repeat(work, tally, stop.signal);
  });
  const startMs = performance.now();
  try {
    for (let dueMs = sampleMs; dueMs <= minutes * 60_000; dueMs += sampleMs) {
      await sleepUntil(startMs + dueMs, stop.signal);
      stop.signal.throwIfAborted();
      const atSeconds = Math.round((performance.now() - startMs) / 1000);
      for (const server of site.measured) {
        const sample = { atSeconds, ...(await measure(server)) };
        run.samples[server.name] = [...(run.samples[server.name] ?? []), sample];
      }
      save(run, file);
      if (dueMs % 60_000 === 0) printProgress(run, atSeconds);
    }
  } finally {
    stop.abort();
    await Promise.all(loads);
  }
}

function readCommandLine(): { minutes: number; file: string } {
  try {
    const { values } = parseArgs({
      options: {
        minutes: { type: "string", default: "45" },
        json: { type: "string", default: "build/endurance.json" },
        help: { type: "boolean", default: false },
      },
    });
    if (values.help) {
      console.log(usage);
      process.exit(0);
    }
    if (!/^[1-9]\d*$/.test(values.minutes) || Number(values.minutes) > minutesMax) {
      throw new Error(
        `--minutes must be a whole number from 1 to ${minutesMax}, not ${values.minutes}`,
      );
    }
    return { minutes: Number(values.minutes), file: values.json };
  } catch (error) {
    console.error(`${errorMessage(error)}\n\n${usage}`);
    return process.exit(2);
  }
}
