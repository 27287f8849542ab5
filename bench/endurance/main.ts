// The endurance test: runs a whole installation under a steady load, and fails if a process grows.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { errorMessage } from "@sampan/env";
import { interruptions } from "#harness/command";
import { createMix } from "./mix.ts";
import { Pauses, repeat, sleepUntil } from "./pace.ts";
import { conclude, printProgress, type Run, save } from "./report.ts";
import { createServers, measure, type Server } from "./servers.ts";
import { type Site, startSite } from "./site.ts";

const sampleMs = 60_000;
/** The agents' join token lasts a day. */
const minutesMax = 1_200;
const usage = `usage: npm run endurance -- [--minutes N] [--leak BYTES] [--json FILE]

Runs a registry, a supernode, agents, PD and three stores under a steady load.
Fails if the heap, buffers, native memory, RSS or descriptors of a process keep
growing after the first third. See docs/results/faults.md.

  --minutes N   the duration (default: 45); a shorter run may judge caches that
                are still filling
  --leak BYTES  make each server leak this much for each small request, in its
                heap and again outside it, to check that the test fails
  --json FILE   where to save the samples and the verdict
                (default: build/endurance.json)`;

const { minutes, leakBytes, file } = readCommandLine();
const run: Run = { node: process.version, minutes, leakBytes, load: [], samples: {} };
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
  const pauses = new Pauses();
  const loads = (await createMix(site, leakBytes)).map((work) => {
    const tally = { name: work.name, done: 0, skipped: 0, failed: 0, wrong: 0 };
    run.load.push(tally);
    return repeat(work, tally, pauses, stop.signal);
  });
  for (const { name } of site.measured) run.samples[name] = [];
  const startMs = performance.now();
  try {
    for (let dueMs = sampleMs; dueMs <= minutes * 60_000; dueMs += sampleMs) {
      await sleepUntil(startMs + dueMs, stop.signal);
      stop.signal.throwIfAborted();
      const atSeconds = Math.round((performance.now() - startMs) / 1000);
      const sample = async (server: Server) => {
        const found = { atSeconds, ...(await measure(server)) };
        run.samples[server.name]?.push(found);
      };
      await pauses.during(() => Promise.all(site.measured.map(sample)));
      save(run, file);
      printProgress(run, atSeconds);
    }
  } finally {
    stop.abort();
    await Promise.all(loads);
  }
}

function readCommandLine(): { minutes: number; leakBytes: number; file: string } {
  try {
    const { values } = parseArgs({
      options: {
        minutes: { type: "string", default: "45" },
        leak: { type: "string", default: "0" },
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
    if (!/^\d{1,5}$/.test(values.leak)) {
      throw new Error(`--leak must be a whole number from 0 to 99999, not ${values.leak}`);
    }
    return { minutes: Number(values.minutes), leakBytes: Number(values.leak), file: values.json };
  } catch (error) {
    console.error(`${errorMessage(error)}\n\n${usage}`);
    return process.exit(2);
  }
}
