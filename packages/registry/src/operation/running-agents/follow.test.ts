import { deepEqual, equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { err, ok } from "@sampan/env";
import {
  type AgentReport,
  changesOf,
  computeDigest,
  type NodeImages,
  nodeImagesOf,
} from "@sampan/oci/model";
import { runRound } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { withMeta } from "../../base/meta/testing/meta-world.ts";
import { runningTotals } from "../../content/running/tables.store.ts";
import { type FeedReader, remoteFeed } from "./feed-reader.ts";
import { followSupernodes } from "./follow.job.ts";

const node = "0".repeat(32);
const digests = ["v1", "v2"].map((name) => computeDigest(Buffer.from(name)));
const [v1, v2] = digests.map((digest) => nodeImagesOf([{ digest, image: "app", name: "web" }]));

/** A supernode that has one node, and has forgotten its changes. */
class OneNodeFeed implements FeedReader {
  readonly name = "test";
  readonly cursors: string[] = [];
  now: { images: NodeImages | undefined; run: number; listing: number } | null = null;
  hasLists = true;

  async changes(cursor: string) {
    this.cursors.push(cursor);
    return { reports: this.#reports(false), cursor: "next", hasMore: false };
  }

  async lists() {
    return this.hasLists ? { reports: this.#reports(true), rest: [] } : null;
  }

  #reports(isWhole: boolean): AgentReport[] {
    if (!this.now?.images) return [];
    const { images, ...order } = this.now;
    return [{ node, name: "a", ...order, ...changesOf(isWhole ? null : images, images) }];
  }
}

test("the inventory follows the latest listing of any supernode, and outlasts their silence", () =>
  withMeta({}, async ({ env, calm }) => {
    const [fast, slow] = [new OneNodeFeed(), new OneNodeFeed()];
    const loops = followSupernodes(env, calm, [fast, slow]);
    const round = async (): Promise<boolean[]> => {
      for (const each of loops) await runRound(env, each, new AbortController().signal);
      const totals = await withSnapshot(calm, (reader) => runningTotals.getMany(reader, digests));
      return totals.map((total) => total !== null);
    };
    fast.now = { images: v2, run: 1, listing: 2 };
    fast.hasLists = false;
    deepEqual(await round(), [false, false]);
    fast.hasLists = true;
    slow.now = { images: v1, run: 1, listing: 1 };
    deepEqual(await round(), [false, true]);
    deepEqual(fast.cursors, ["", ""]);
    [fast.now, slow.now] = [null, null];
    deepEqual(await round(), [false, true]);
    slow.now = { images: v1, run: 2, listing: 1 };
    deepEqual(await round(), [true, false]);
  }));

test("a supernode without the feed is skipped, and a malformed response is an error", async () => {
  const old = remoteFeed({ id: "", name: "", call: async () => err({ status: 404, message: "" }) });
  equal(await old.changes(""), null);
  const report = { node, name: "a", run: 1, listing: 1, since: null, state: "s", images: [{}] };
  for (const body of [{}, { cursor: "c", reports: [report] }, { reports: [] }]) {
    const feed = remoteFeed({ id: "", name: "", call: async () => ok(body) });
    await rejects(feed.changes(""), /malformed/);
    await rejects(feed.lists([node]), /malformed/);
  }
});
