// `npm run demo`: runs a throwaway registry, swarm and KV cluster with sample data and traffic until it
// is interrupted.

import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { errorMessage } from "@sampan/env";
import { interruptions } from "../../../harness/command.ts";
import { type DemoOptions, members, startDemo } from "./demo.ts";
import { prepareRollOuts, releasedRepository, slowNode } from "./roll-outs.ts";
import { password } from "./site.ts";
import { hotRange, startBackup, startStoreCluster, startTraffic } from "./store-cluster.ts";
import { withDemoFolder } from "./with-demo.ts";

const usage = `usage: npm run demo -- [--listen HOST:PORT]

Starts a registry with sample data on a KV cluster of three stores, and a swarm
of six agents that roll out an image again and again. Deletes the data when it stops.

  --listen HOST:PORT  the registry's address; default: a free port on 127.0.0.1.
                      The passwords are not secret, so do not use a public address
`;

const trafficPauseMs = 500;
const retryMs = 30_000;

const interruption = new AbortController();

try {
  const { values } = parseArgs({
    options: { listen: { type: "string" }, help: { type: "boolean" } },
  });
  if (values.help) process.stdout.write(usage);
  else {
    for (const signal of interruptions) process.on(signal, () => interruption.abort());
    await withDemoFolder((place) => run({ ...place, listen: values.listen }, interruption.signal));
  }
} catch (error) {
  // Ctrl-C also stops the servers, which fails whatever was using them.
  if (!interruption.signal.aborted) {
    console.error(errorMessage(error));
    process.exitCode = 1;
  }
}
// The workload would retry its last request to the stopped cluster for a while.
if (interruption.signal.aborted) process.exit();

async function run(options: DemoOptions, signal: AbortSignal): Promise<void> {
  const { folder, atEnd } = options;
  const announce = (step: string) => {
    signal.throwIfAborted();
    console.log(step);
  };
  announce("Starting a KV cluster…");
  const cluster = await startStoreCluster(join(folder, "cluster"), atEnd);
  const traffic = await startTraffic(cluster, trafficPauseMs);
  atEnd(async () => void traffic.stop().catch(() => {}));
  announce("Starting a registry and filling it with sample data…");
  const demo = await startDemo({ ...options, store: cluster.registryStore });
  announce("Starting a continuous backup and more agents…");
  const backups = join(folder, "cluster-backups");
  const [rollOuts] = await Promise.all([
    prepareRollOuts(demo, options),
    startBackup(cluster, backups, atEnd),
  ]);
  const { site, secondSite, swarm } = demo;
  announce(`
Portal             ${site.url}
Accounts           admin, ${Object.keys(members).join(", ")}
Password           ${password}
Second site        ${secondSite.url} (admin only)
Supernode console  http://${swarm.supernode.adminListen}
Store console      ${cluster.consoleUrl}
PD                 ${cluster.pd}
Store's backups    ${backups}

A new version of ${releasedRepository} rolls out every two minutes, and ${slowNode} is slow.
The keys under ${hotRange} are hot. The charts start empty and fill as the demo runs.

Press Ctrl-C to stop everything and delete the data.`);
  // A visitor may evict a node or make the registry read-only, which must not end the demo.
  const repeating = (async () => {
    for (;;) {
      const error: unknown = await rollOuts.repeat(signal).catch((cause: unknown) => cause);
      signal.throwIfAborted();
      console.error(`a roll-out failed; the next one follows: ${errorMessage(error)}`);
      await sleep(retryMs, null, { signal });
    }
  })();
  await Promise.race([repeating, once(signal, "abort")]);
  console.log("Stopping…");
}
