// Measures the CPU time of small pushes and of deletions, with the background work that follows them,
// beside the last release.
//
// The figures leave out what is due only later: the delete phase of garbage collection, and the expiry of
// the bin's entries. They include a registry's idle CPU time during the other's turns.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { previousVersion } from "#clients/swarm/released";
import { createSampan } from "../contenders/sampan.ts";
import { prepareReleasedSampan } from "../contenders/sampan-released.ts";
import { type Running, untilQuiet } from "../harness/process.ts";
import { type BenchOptions, type Row, row } from "../harness/result.ts";
import { digestOf } from "./push.ts";
import { type Client, callApi, eachAtOnce } from "./requests.ts";
import { withClient } from "./seeded-registry.ts";
import { pushSmallImage, smallImage } from "./small-images.ts";

const release = previousVersion;
/** A round pushes twice as many. It deletes one half one by one, and the other with its repository. */
const images = 1_000;
/** The registries take turns, so that a change in the machine's speed affects both. */
const imagesPerTurn = 100;
const clientsCount = 8;
const settleMs = 3_000;
const idleSeconds = 60;

export async function benchWriteCost({ rounds, warmUp }: BenchOptions): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const servers: Running[] = [];
  const measured = new Map<string, number[][]>();

  async function measure(work: string, count: number, run: () => Promise<unknown>): Promise<void> {
    const before = servers.map((server) => server.cpuSeconds());
    await run();
    const spent = servers.map((server, at) => server.cpuSeconds() - (before[at] ?? 0));
    const figures = spent.map((each) => (each * 1000) / count);
    console.error(`${work}: ${figures.map((ms) => ms.toFixed(2)).join(" against ")} CPU ms`);
    measured.set(work, [...(measured.get(work) ?? []), figures]);
  }

  async function inTurns(count: number, send: (client: Client, index: number) => Promise<unknown>) {
    for (let done = 0; done < count; done += imagesPerTurn) {
      const turn = Math.min(imagesPerTurn, count - done);
      for (const server of servers) {
        await withClient(server, (client) =>
          eachAtOnce(turn, clientsCount, (at) => send(client, done + at)),
        );
      }
    }
    await Promise.all(servers.map((server) => untilQuiet(server, settleMs)));
  }

  try {
    const settings = { SAMPAN_SUPERNODE_LISTEN: "off", SAMPAN_ADVISORY_FEED: "off" };
    const released = await prepareReleasedSampan(release, settings);
    for (const [at, contender] of [createSampan("none", settings), released].entries()) {
      servers.push(await contender.start(join(directory, `cost-${at}`)));
    }
    let round = 0;
    const runRound = async () => {
      round += 1;
      const imageOf = (index: number) => smallImage(`${round} ${index}`);
      const pathOf = (index: number) => `${index < images ? "single" : "whole"}-${round}`;
      await measure("push of two small blobs and a manifest", 2 * images, () =>
        inTurns(2 * images, (client, at) =>
          pushSmallImage(client, `library/${pathOf(at)}`, [`v${at}`], imageOf(at)),
        ),
      );
      await measure("deletion of an image", images, () =>
        inTurns(images, (client, at) =>
          client.send(
            "DELETE",
            `/v2/library/${pathOf(at)}/manifests/${digestOf(imageOf(at).manifest)}`,
          ),
        ),
      );
      await measure("deletion of a repository, per image", images, () =>
        inTurns(1, (client) =>
          callApi(client, "DELETE", `projects/library/repositories/${pathOf(images)}`),
        ),
      );
      // The count includes the artifacts of a deleted repository until they are removed.
      const left = await withClient(servers[0] as Running, (client) =>
        callApi(client, "GET", "security/summary"),
      );
      if (left.total_artifact > 0)
        throw new Error("the repository's deletion outlasted its measurement");
    };
    // The servers warm up together, so that they have the same data afterwards.
    await warmUp.run("cost", [servers], runRound);
    measured.clear();
    for (let count = 1; count <= rounds; count += 1) {
      console.error(`cost: round ${count} of ${rounds}`);
      await runRound();
    }
    for (const minute of ["first", "second", "third"]) {
      await measure(`${minute} idle minute afterwards, per second`, idleSeconds, () =>
        setTimeout(idleSeconds * 1000),
      );
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(directory, { recursive: true, force: true });
  }
  return [...measured].map(([work, all]) => {
    const figuresOf = (at: number) => all.map((figures) => figures[at] ?? Number.NaN);
    const what = { work: `cost: ${work}`, unit: "CPU ms", better: "less", bar: 1 } as const;
    return row({ ...what, rounds: all.length }, figuresOf(0), {
      name: release,
      figures: figuresOf(1),
    });
  });
}
