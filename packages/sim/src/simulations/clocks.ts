// The clocks of two registries and their replica are wrong for a while, and are then corrected.

import type { SimulatedWorld } from "@sampan/env/simulated";
import { brokenInvariants } from "@sampan/registry/meta/invariants";
import { Installation, type InstallationParts, registryNames } from "../recovery/installation.ts";
import { Users } from "../recovery/users.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";
import { installWithApi } from "./recovery.ts";

export const clocks: Simulation = {
  name: "clocks",
  summary: "two registries and a replica whose clocks step by minutes, hours and years",
  prepare: async () => {
    const installed = await installWithApi();
    return (world, faults) => runClocks(world, { installed, without: null, faults });
  },
};

const minuteMs = 60_000;
const yearMs = 365 * 24 * 60 * minuteMs;
/** The last one leads to 1970. Any 28 seeds in a row have each error with each group of hosts. */
const errorsMs = [10 * minuteMs, 480 * minuteMs, yearMs]
  .flatMap((ms) => [-ms, ms])
  .concat(-53 * yearMs);
const hostGroups = [
  ["registry-a"],
  registryNames,
  ["replica"],
  [...registryNames, "replica"],
] as const;

async function runClocks(
  world: SimulatedWorld,
  parts: Omit<InstallationParts, "problem">,
): Promise<SimulationReport> {
  const { env, seed } = world;
  const problems: string[] = [];
  const installation = new Installation(world, {
    ...parts,
    problem: (text) => problems.push(text),
  });
  const users = new Users(env, installation, problems);
  const hosts = hostGroups[seed % hostGroups.length] ?? [];
  const errorMs = errorsMs[seed % errorsMs.length] ?? 0;
  const isPlanned = parts.faults.plan(`clock-jump of ${hosts.join(", ")} by ${errorMs} ms`);
  const step = async (byMs: number): Promise<void> => {
    for (const host of isPlanned ? hosts : []) {
      const restarts = host !== "replica" && env.random.int(2) === 0;
      parts.faults.add("clock-jump");
      env.log.info("fault", { type: "clock-jump", host, byMs, restarts });
      if (restarts) await installation.kill(host);
      installation.stepClock(host, byMs);
      if (restarts) installation.start(host);
    }
  };

  await installation.setUp({ replicate_deletion: true });
  const schedule = { type: "Custom", cron: "0 * * * * *" };
  await installation.api("POST", "system/gc/schedule", { schedule });
  await installation.api("PUT", "projects/library", { metadata: { trash_retention: "2h" } });
  await moveTag(users, "latest");
  const restore = await deleteImage(users);
  await env.clock.sleep(2_000);

  await step(errorMs);
  await workWithWrongClocks(users);
  await step(-errorMs);

  await users.awaitEffects();
  const lastRun = await readLastRun(installation);
  await changeTagsAgain(users);
  await users.awaitNone(async () =>
    (await readLastRun(installation)) > lastRun ? [] : ["the schedule has stopped"],
  );
  await restore();
  problems.push(...(await installation.database.read(brokenInvariants)));
  return { operations: users.operations.tally, problems };
}

async function moveTag(users: Users, tag: string): Promise<void> {
  const image = users.newImage();
  await users.installation.client("registry-a").push(image, tag);
  users.tags.set(tag, image);
  users.operations.add("push");
}

/** Leaves tag versions, a tombstone and retries that have wrong times. */
async function workWithWrongClocks(users: Users): Promise<void> {
  const { installation, env } = users;
  const replica = installation.client("replica");
  for (const tag of ["theirs", "their-deleted"]) await replica.push(users.newImage(), tag);
  await replica.send("DELETE", "manifests/their-deleted");
  for (const tag of ["latest", "deleted"]) await moveTag(users, tag);
  await env.clock.sleep(15_000);
  installation.isReplicaReachable = false;
  installation.isWebhookReachable = false;
  await users.push();
  await env.clock.sleep(4_000);
  installation.isReplicaReachable = true;
  installation.isWebhookReachable = true;
}

async function changeTagsAgain(users: Users): Promise<void> {
  const { installation } = users;
  await installation.client("any").send("DELETE", "manifests/deleted");
  await users.awaitNone(async () => {
    const { status } = await installation.client("replica").send("HEAD", "manifests/deleted");
    return status === 404 ? [] : ["a deletion has not reached the replica"];
  });
  for (const tag of ["latest", "deleted", "theirs", "their-deleted"]) await moveTag(users, tag);
  await users.awaitEffects();
}

/** Returns the check that the recycle bin still has all of the image. */
async function deleteImage(users: Users): Promise<() => Promise<void>> {
  const { installation, problems } = users;
  const client = installation.client("any");
  const image = users.newImage();
  await client.push(image, "mistake");
  await client.send("DELETE", `manifests/${image.digest}`);
  return async () => {
    const { body } = await installation.api("GET", "projects/library/trash");
    if (String(body).includes(image.digest)) {
      const wanted = { repository: "library/app", reference: image.digest };
      await installation.api("POST", "projects/library/trash/restore", wanted);
    }
    const missing = await client.fetchAll("GET", "mistake", image);
    if (missing !== null) problems.push(`the recycle bin has deleted ${missing} early`);
  };
}

/** Returns the ID of the newest garbage collection that has succeeded. */
async function readLastRun(installation: Installation): Promise<number> {
  const { body } = await installation.api("GET", "system/gc?page_size=100");
  const runs = JSON.parse(String(body)) as { id: number; job_status: string }[];
  return Math.max(0, ...runs.filter((run) => run.job_status === "Success").map(({ id }) => id));
}
