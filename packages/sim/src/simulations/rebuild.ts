// A registry loses any suffix of a random history, runs on what is left, and is rebuilt.

import type { Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import { brokenInvariants } from "@sampan/registry/meta/invariants";
import { beginRebuild, hasLosses } from "@sampan/registry/rebuild";
import type { Faults } from "../faults/faults.ts";
import { artifactPath, History, paths, type Request } from "../rebuild/history.ts";
import { Model, nameOf } from "../rebuild/model.ts";
import { plant, plantedFaults } from "../rebuild/planted.ts";
import { Server } from "../rebuild/server.ts";
import { createBlobsOfSeed, installedName, installRegistry } from "../registry-life.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";
import { pick } from "../workloads/artifacts/manifests.ts";
import { loadApi } from "./recovery.ts";

export const rebuild: Simulation = {
  name: "rebuild",
  summary: "a registry that loses any suffix of its metadata, and is rebuilt from the journal",
  checks: plantedFaults,
  prepare: async (without) => {
    const trash = { retentionMs: 7 * 24 * 3_600_000 };
    const installed = await installRegistry(undefined, { trash });
    const emptied = await installRegistry(undefined, { trash, before: beginRebuild });
    await installRegistry(loadApi);
    return (world, faults) => runRebuild(world, { installed, emptied, without, faults });
  },
};

interface Parts {
  readonly installed: MemoryEngine;
  /** An empty store, as the rebuild command has prepared it. */
  readonly emptied: MemoryEngine;
  readonly without: string | null;
  readonly faults: Faults;
}

interface Run extends Parts {
  readonly env: Env;
  readonly server: Server;
  readonly history: History;
  readonly problems: string[];
}

const stepsMax = 40;
/** By then the journal has every change. */
const journalMs = 27_000;
/** By then a registry has noticed the loss, and replayed the journal. */
const replayMs = 20_000;

async function runRebuild(world: SimulatedWorld, parts: Parts): Promise<SimulationReport> {
  const { env } = world;
  const problems: string[] = [];
  const server = new Server(world, plant(parts.without, createBlobsOfSeed(world)), problems);
  const history = new History(env, server, { changesAccess: world.seed % 2 === 1 });
  const run = { ...parts, env, server, history, problems };
  world.expectError(/the connection to the database broke|may have lost commits/);
  world.expectError(/damaged|read blob \S+: not found/);
  const { database } = server;
  await database.start(parts.installed.openCheckpoint(installedName, database.process.env, {}));
  server.start();
  // A second loss finds the branches that the first loss and its rebuild have left in the journal.
  for (let left = world.seed % 4 === 0 ? 2 : 1; left > 0 && problems.length === 0; left -= 1) {
    await loseAndRebuild(run);
  }
  problems.push(...(await database.read(brokenInvariants)));
  return { operations: history.operations.tally, problems };
}

async function loseAndRebuild(run: Run): Promise<void> {
  const { env, server, history, faults, problems } = run;
  const { database } = server;
  const isTotal = env.random.int(8) === 0;
  const steps = 10 + env.random.int(stepsMax - 10);
  const keptSteps = env.random.int(steps);
  await work(run, keptSteps);
  const standby = await database.copy();
  env.log.info("the commits from here on will be lost");
  await work(run, steps - keptSteps);

  const ending = pick(env.random, ["stop", "kill", "none"] as const);
  if (ending === "stop") await server.stop();
  else await env.clock.sleep(journalMs);
  if (ending === "kill" || isTotal) await server.kill();
  const beforeLoss = await server.inventory();
  const type = isTotal ? "lost-store" : "lost-commits";
  if (!faults.plan(type)) return server.start();
  faults.add(type);
  env.log.info("fault", { type, ending });
  await database.stop();
  const { emptied } = run;
  await database.start(
    isTotal ? emptied.openCheckpoint(installedName, database.process.env, {}) : standby,
  );
  const model = new Model(beforeLoss, await server.inventory());
  if (!isTotal && (ending === "none" || env.random.int(4) > 0)) await runOnOlder(run, model);

  // The second rebuild reads the branch that the registry has written after the first.
  for (const pass of env.random.int(3) === 0 ? ["first", "second"] : ["first"]) {
    const rebuilt = await server.rebuild();
    env.log.info("rebuilt", { report: JSON.stringify(rebuilt) });
    if (hasLosses(rebuilt))
      problems.push(`content is missing: ${JSON.stringify(rebuilt.omissions)}`);
    server.start();
    await env.clock.sleep(2_000);
    const inventory = await server.inventory();
    const differences = model.differences(inventory);
    for (const of of inventory.manifests) {
      const { root } = history.images.find(of.digest);
      const missing = await server.client(of.repository).fetch("GET", of.digest, root);
      if (missing !== null) differences.push(`${of.repository}/${missing} is not served`);
    }
    problems.push(...differences.map((text) => `after the ${pass} rebuild, ${text}`));
    if (problems.length > 0) return;
  }
}

/** Long pauses let the journal write runs between the changes. */
async function work({ env, history }: Run, steps: number): Promise<void> {
  for (let left = steps; left > 0; left -= 1) {
    await history.step();
    await env.clock.sleep(env.random.int(20) === 0 ? journalMs : 2 + env.random.int(200));
  }
}

/** Users go on working in `library`, the one project that no history deletes. */
async function runOnOlder(run: Run, model: Model): Promise<void> {
  const { env, server, history, problems } = run;
  const { random } = env;
  server.start();
  await env.clock.sleep(random.int(3) === 0 ? journalMs : 3_000);
  for (const of of model.purged.values()) {
    const { status } = await server.client(of.repository).send("GET", `manifests/${of.digest}`);
    if (status === 200) problems.push(`purged ${nameOf(of)} is served before the rebuild`);
  }
  const listReopened = async () => model.reopened(await server.inventory());
  const untilMs = env.clock.monotonic() + replayMs;
  while ((await listReopened()).length > 0 && env.clock.monotonic() < untilMs)
    await env.clock.sleep(500);
  problems.push(...(await listReopened()).map((text) => `before the rebuild, ${text}`));
  const inLibrary = ({ repository }: { readonly repository: string }) =>
    repository.startsWith("library/");
  for (let left = random.int(4); left > 0; left -= 1) {
    const before = await server.inventory();
    const tag = pick(random, before.tags.filter(inLibrary));
    const kept = pick(
      random,
      before.manifests.filter((of) => inLibrary(of) && model.has(`manifest ${nameOf(of)}`)),
    );
    const roll = random.int(4);
    if (roll === 0 && tag !== undefined) {
      const request: Request = ["DELETE", `${artifactPath(tag)}/tags/${tag.tag}`];
      await history.send("delete tag after the loss", request);
    } else if (roll === 1 && kept !== undefined) {
      const label = { name: `new-${random.uuid()}`, scope: "g" };
      const id = Number(
        (await server.api("POST", "labels", label)).header("location")?.split("/").at(-1),
      );
      await history.send("add label after the loss", [
        "POST",
        `${artifactPath(kept)}/labels`,
        { id },
      ]);
    } else {
      const earlier = roll === 2 ? pick(random, history.pushed.filter(inLibrary)) : undefined;
      const repository = earlier?.repository ?? `library/${pick(random, paths)}`;
      const image = earlier?.image ?? history.images.image("v");
      const digests = [image.root, ...image.children].map(({ content }) => content.digest);
      model.notePush(before, repository, await history.push(repository, image), digests);
    }
    model.follow(before, await server.inventory());
    await env.clock.sleep(2 + random.int(200));
  }
}
