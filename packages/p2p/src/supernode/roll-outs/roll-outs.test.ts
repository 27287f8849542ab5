import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { createKeys } from "../../exchange/testing/keys.ts";
import type { Link } from "../../wire/link.ts";
import type { MessageOf } from "../../wire/messages.ts";
import type { ImageName } from "../../wire/roll-out-messages.ts";
import { Receipts } from "./receipts.ts";
import { type RollOutLimits, RollOuts } from "./roll-outs.ts";

const digest = computeDigest(new Uint8Array(1));
const name: ImageName = { registry: "registry.example", repository: "team/app", tag: "v1", digest };
const bytes = (fromPeers: number) => ({ fromPeers, fromSupernode: 0, fromSource: 0 });

function setUp(limits?: RollOutLimits) {
  const { clock } = createSimulatedWorld(1).env;
  const receipts = new Receipts(clock, createKeys().signer);
  const links = new Map<string, Link>();
  const deps = {
    receipts,
    agents: () => links.values(),
    isConnected: (id: string) => links.has(id),
    storedOn: () => null,
  };
  const rollOuts = new RollOuts(clock, deps, limits);
  const connect = (node: string, isTemporary = false): Link => {
    const link = {
      node,
      hello: { name: node },
      isTemporary,
    } as Link;
    links.set(node, link);
    return link;
  };
  const imageOf = (changes: Partial<ImageName> = {}) => {
    const named = { ...name, ...changes };
    return { ...named, receipt: receipts.issue(named) };
  };
  const report = (node: string, changes: Partial<MessageOf<"pull-report">> = {}): void => {
    const { durationMs = 4_000 } = changes;
    rollOuts.take(connect(node), {
      type: "pull-report",
      image: imageOf(),
      manifests: [digest],
      size: 1_000,
      total: bytes(1_000),
      added: bytes(0),
      state: "done",
      cause: "network",
      percent: 100,
      movedBytes: 1_000,
      durationMs,
      startedAgoMs: durationMs,
      ...changes,
    });
  };
  const latest = () => rollOuts.find(rollOuts.list()[0]?.id ?? "");
  return { connect, imageOf, latest, report, rollOuts };
}

test("a report needs the receipt for its exact name", () => {
  const { imageOf, report, rollOuts } = setUp();
  for (const other of [{ repository: "other/app" }, { tag: "v2" }, { registry: "ghcr.io" }])
    report("a", { image: { ...imageOf(), ...other } });
  report("a", { image: imageOf({ repository: "other/../team/app" }) });
  deepEqual(rollOuts.list(), []);
  report("a");
  report("b", { image: { ...imageOf(), receipt: new Uint8Array() } });
  equal(rollOuts.list()[0]?.counts.done, 1);
});

test("the slowest node comes first with its reason, and a temporary peer is left out", () => {
  const { connect, latest, report } = setUp();
  for (const node of ["a", "b", "a"]) report(node);
  report("disk", { cause: "client", durationMs: 9_000 });
  report("far", { state: "pulling", durationMs: 20_000, movedBytes: 500, percent: 50 });
  report("c");
  connect("idle");
  connect("dfget", true);
  const found = latest();
  deepEqual(
    found?.nodes.map(({ name, pull, state }) => `${name} ${state} ${pull?.reason ?? "-"}`),
    [
      "far pulling slow-link",
      "disk done slow-client",
      "a done -",
      "b done -",
      "c done -",
      "idle not-pulled -",
    ],
  );
  deepEqual(found?.counts, { pulling: 1, failed: 0, done: 4, "not-pulled": 1, "not-reporting": 0 });
  equal(found?.receivedBytes.fromPeers, 5_000);
  const at = (second: number) => [found?.timeline.pulling[second], found?.timeline.done[second]];
  deepEqual([at(0), at(11), at(16), at(20)].flat(), [1, 0, 2, 0, 5, 0, 1, 4]);
});

test("a node that began early and waited for pieces has no slow link, but a throttled one has", () => {
  const { latest, report } = setUp();
  const blamed = () => latest()?.nodes.flatMap(({ name, pull }) => (pull?.reason ? name : []));
  const pulling = (node: string, percent: number, durationMs: number) =>
    report(node, { state: "pulling", percent, movedBytes: 10 * percent, durationMs });
  pulling("throttled", 10, 7_000);
  pulling("early", 58, 4_000);
  for (const node of ["a", "b", "c"]) pulling(node, 60, 500);
  deepEqual(blamed(), ["throttled"]);

  pulling("throttled", 90, 17_000);
  report("early", { startedAgoMs: 14_000, durationMs: 4_400 });
  for (const node of ["a", "b", "c"]) report(node, { startedAgoMs: 10_500, durationMs: 800 });
  // This node had the other layers, so its end does not show that they could be had.
  report("partial", { startedAgoMs: 16_000, durationMs: 100, movedBytes: 100 });
  deepEqual(blamed(), ["throttled"]);
  report("throttled", { durationMs: 18_000 });
  deepEqual(blamed(), ["throttled"]);
});

test("absurd times still give a timeline of at most 120 points, and valid dates", () => {
  const { latest, report } = setUp();
  report("a", { durationMs: 2 ** 48 - 1, percent: 65_535 });
  report("b");
  const found = latest();
  ok(found && found.timeline.done.length <= 120 && new Date(found.startedMs).toISOString());
  deepEqual([found.timeline.done.at(-1), found.nodes[0]?.pull?.percent], [2, 100]);
});

test("at each limit, the roll-out that has not changed for the longest is dropped", () => {
  const none = { rollOutsMax: 99, rowsMax: 99, nodesMax: 99 };
  for (const limit of [{ rollOutsMax: 2 }, { rowsMax: 4 }, { nodesMax: 4 }]) {
    const { imageOf, latest, report, rollOuts } = setUp({ ...none, ...limit });
    for (const [tag, startedAgoMs] of Object.entries({ v2: 6_000, v1: 9_000, v3: 4_000 })) {
      for (const node of ["a", "b"])
        report(`${tag}-${node}`, { image: imageOf({ tag }), startedAgoMs });
    }
    deepEqual(
      rollOuts.list().map(({ tag }) => tag),
      ["v3", "v2"],
    );
    const done = latest()?.nodes.filter(({ state }) => state === "done");
    deepEqual(done?.map(({ id }) => id).sort(), ["v3-a", "v3-b"]);
  }
});
