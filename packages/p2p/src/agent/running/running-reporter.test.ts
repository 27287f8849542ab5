// What supernodes learn about the containers of real agents, in simulated time.

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import {
  computeDigest,
  confirmEveryMs,
  nodeImagesOf,
  type RunningContainer,
  type RunningFeed,
  runningImagesMax,
} from "@sampan/oci/model";
import { play, type VirtualSupernode } from "../testing/virtual-cluster.ts";

const container = (image: number, name = `c${image}`): RunningContainer => ({
  digest: computeDigest(Buffer.from(String(image))),
  image: `app:${image}`,
  name,
});

function feedOf({ supernode }: VirtualSupernode): RunningFeed {
  ok(supernode.running);
  return supernode.running;
}

/** Returns the state and the images of each node. */
function listsOf(supernode: VirtualSupernode): [string | null, number][] {
  const feed = feedOf(supernode);
  const { reports } = feed.lists(feed.changes("").reports.map(({ node }) => node));
  return reports.map(({ images, state }) => [state, images.length]);
}

test("every supernode gets the changes, also after a restart, but one of 0.6.0 gets none", () =>
  play(async (cluster, clock) => {
    let containers = [container(1), container(2)];
    cluster.listRuntime = async () => ({ containers, stored: [] });
    cluster.supernodes = ["one:8002", "two:8002", "old:8002"];
    const [one, two] = [cluster.supernode("one"), cluster.supernode("two")];
    const old = cluster.supernode("old", [], 6);
    cluster.agent("a");
    await clock.sleep(1_000);
    const first = feedOf(one).changes("");
    deepEqual(feedOf(one).changes(first.cursor).reports, []);

    const since = nodeImagesOf(containers).state;
    for (const next of [3, 4]) {
      containers = [container(1), container(next)];
      await clock.sleep(3_000);
    }
    const { state } = nodeImagesOf(containers);
    const [report] = feedOf(one).changes(first.cursor).reports;
    deepEqual([report?.name, report?.since, report?.state], ["a", since, state]);
    deepEqual(report?.images.map(({ count }) => count).sort(), [0, 0, 1]);

    await two.stop();
    const restarted = cluster.supernode("two");
    await clock.sleep(10_000);
    deepEqual([one, restarted, old].map(listsOf), [[[state, 2]], [[state, 2]], []]);
    equal(feedOf(restarted).changes(first.cursor).reports.length, 1);
    equal(old.supernode.nodes().length, 1);
  }));

test("a failed listing and a stopped agent are silence, and never an empty list", () =>
  play(async (cluster, clock) => {
    let isDown = false;
    cluster.listRuntime = async () => {
      if (isDown) throw new IoError("unreachable", "the runtime is down");
      return { containers: [container(1)], stored: [] };
    };
    const supernode = cluster.supernode();
    const agent = cluster.agent("a");
    await clock.sleep(2 * confirmEveryMs);
    const listed = listsOf(supernode);
    equal(listed[0]?.[1], 1);
    const { cursor } = feedOf(supernode).changes("");
    isDown = true;
    await clock.sleep(confirmEveryMs);
    deepEqual([feedOf(supernode).changes(cursor).reports, listsOf(supernode)], [[], []]);
    isDown = false;
    await clock.sleep(5_000);
    deepEqual(listsOf(supernode), listed);
    await agent.stop();
    await clock.sleep(1_000);
    deepEqual(listsOf(supernode), []);
  }));

test("the largest list arrives, and a larger one changes nothing", () =>
  play(async (cluster, clock) => {
    const long = "é".repeat(400);
    let containers = Array.from({ length: 9 * runningImagesMax }, (_, at) =>
      container(at % runningImagesMax, long),
    );
    const expected = [[nodeImagesOf(containers).state, runningImagesMax]];
    cluster.listRuntime = async () => ({ containers, stored: [] });
    const supernode = cluster.supernode();
    cluster.agent("a");
    await clock.sleep(1_000);
    deepEqual(listsOf(supernode), expected);
    containers = [...containers, container(-1)];
    await clock.sleep(4_000);
    deepEqual(listsOf(supernode), expected);
  }));
