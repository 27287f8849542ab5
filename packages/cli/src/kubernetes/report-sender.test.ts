// The watch and the sender together in virtual time, between a scripted API and a registry in memory.

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { confirmEveryMs, type NodeReport, runningImagesMax } from "@sampan/oci/model";
import { digestOf, podOf } from "../testing/pod.ts";
import type { ApiResponse } from "./pod-api.ts";
import type { Pod } from "./pod-containers.ts";
import { PodWatch, watchSeconds } from "./pod-watch.ts";
import { type Inventory, ReportSender } from "./report-sender.ts";

const json = (body: object, status = 200): ApiResponse => ({ status, text: JSON.stringify(body) });
const down = new IoError("unreachable", "connection refused");

function createRig(pods: Pod[]) {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const rig = {
    world,
    pods,
    /** What the watch sends next. */
    events: [] as ApiResponse[],
    queries: [] as URLSearchParams[],
    isApiUp: true,
    /** A larger page is too large. */
    pageMax: 100,
    registry: "up" as "up" | "down" | "losing responses",
    stored: new Map<string, { state: string; digests: Set<string>; confirmedMs: number }>(),
    requests: [] as (readonly NodeReport[])[],
    isCurrent: false,
    pass: (ms = 5_000) => world.runUntil(world.nowMs() + ms),
    emit: (type: string, object: object) => rig.events.push(json({ type, object })),
    images: () =>
      Object.fromEntries(
        [...rig.stored].map(([node, { digests }]) => [
          node,
          [...digests].map((digest) => Number(digest.slice(7))).sort(),
        ]),
      ),
    /** Starts a reporter, and returns the function that stops it. */
    start(clusterId = "c"): () => void {
      const stop = new AbortController();
      const watch = new PodWatch(env, api);
      const onCurrent = async (isCurrent: boolean) => {
        rig.isCurrent = isCurrent;
      };
      void watch.run(stop.signal);
      void new ReportSender(env, { pods: watch, inventory, onCurrent }, clusterId).run(stop.signal);
      return () => stop.abort();
    },
  };
  const queryOf = (path: string): URLSearchParams => {
    const query = new URLSearchParams(path.split("?")[1]);
    rig.queries.push(query);
    if (!rig.isApiUp) throw down;
    return query;
  };
  const api = {
    async send(path: string): Promise<ApiResponse> {
      const query = queryOf(path);
      const [start, limit] = [Number(query.get("continue")), Number(query.get("limit"))];
      if (limit > rig.pageMax) throw new IoError("too-large", "too large");
      await env.clock.sleep(20);
      const next = start + limit < rig.pods.length ? `${start + limit}` : "";
      const items = rig.pods.slice(start, start + limit);
      return json({ metadata: { resourceVersion: "listed", continue: next }, items });
    },
    async *watch(path: string, signal: AbortSignal): AsyncGenerator<ApiResponse> {
      queryOf(path);
      for (let second = 0; second < watchSeconds; second++) {
        await env.clock.sleep(1_000, signal);
        if (!rig.isApiUp) throw down;
        yield* rig.events.splice(0);
      }
    },
  };
  const inventory: Inventory = {
    async states() {
      if (rig.registry === "down") throw down;
      return new Map([...rig.stored].map(([node, { state }]) => [node, state]));
    },
    async report(reports) {
      if (rig.registry === "down") throw down;
      rig.requests.push(reports);
      const resend: string[] = [];
      for (const { node, since, state, images } of reports) {
        const before = rig.stored.get(node);
        const digests = new Set(since === null ? [] : before?.digests);
        for (const { digest, count } of images) digests[count > 0 ? "add" : "delete"](digest);
        if (state === null) rig.stored.delete(node);
        else if (since !== null && since !== before?.state) resend.push(node);
        else rig.stored.set(node, { state, digests, confirmedMs: world.nowMs() });
      }
      if (rig.registry === "losing responses") throw down;
      return { resend, too_many_images: [], too_many_nodes: [] };
    },
  };
  return rig;
}

const twoNodes = () => createRig([podOf("a", "n1", 1), podOf("b", "n1", 2), podOf("c", "n2", 1)]);

test("only changes are sent, and a watch resumes at its bookmark", async () => {
  const rig = twoNodes();
  rig.start();
  await rig.pass();
  deepEqual(rig.images(), { "c/n1": [1, 2], "c/n2": [1] });
  rig.requests.length = 0;
  rig.emit("MODIFIED", podOf("c", "n2", 1));
  rig.emit("DELETED", podOf("b", "n1", 2));
  rig.emit("BOOKMARK", { metadata: { resourceVersion: "77" } });
  await rig.pass(60_000);
  deepEqual(
    rig.requests.flat().map(({ node, images }) => [node, images]),
    [["c/n1", [{ digest: digestOf(2), name: "", count: 0, containers: [] }]]],
  );
  equal(rig.queries.at(-1)?.get("resourceVersion"), "77");
});

test("a restarted reporter sends no known image, and removes only its own cluster's nodes", async () => {
  const rig = twoNodes();
  const stops = [rig.start("c"), rig.start("other")];
  await rig.pass();
  for (const stop of stops) stop();
  rig.pods.pop();
  rig.requests.length = 0;
  rig.start("c");
  await rig.pass();
  deepEqual(rig.images(), { "c/n1": [1, 2], "other/n1": [1, 2], "other/n2": [1] });
  equal(rig.requests.flat().flatMap(({ images }) => images).length, 0);
});

test("nodes are confirmed in time, but not while the pods cannot be watched", async () => {
  const rig = twoNodes();
  rig.start();
  for (let step = 0; step < 100; step++) {
    await rig.pass(10_000);
    ok(rig.world.nowMs() - (rig.stored.get("c/n1")?.confirmedMs ?? 0) < confirmEveryMs);
  }
  equal(rig.requests.length, 4);
  rig.isApiUp = false;
  await rig.pass(3 * confirmEveryMs);
  deepEqual([rig.requests.length, rig.isCurrent], [4, false]);
  rig.isApiUp = true;
  await rig.pass(90_000);
  deepEqual([rig.requests.length, rig.isCurrent], [5, true]);
});

for (const [kind, gone] of Object.entries({
  "an event": json({ type: "ERROR", object: { code: 410 } }),
  "a status": json({}, 410),
})) {
  test(`410 as ${kind} leads to a new list, of which no part is reported alone`, async () => {
    const rig = createRig(Array.from({ length: 300 }, (_, at) => podOf(`p${at}`, `n${at % 2}`, 1)));
    rig.start();
    await rig.pass();
    rig.requests.length = 0;
    rig.pageMax = 1;
    rig.pods.push(podOf("new", "n2", 2));
    rig.events.push(gone);
    await rig.pass(20_000);
    deepEqual(rig.images(), { "c/n0": [1], "c/n1": [1], "c/n2": [2] });
    deepEqual(
      rig.requests.flat().map(({ images }) => images.length),
      [0, 0, 1],
    );
  });
}

for (const fault of ["down", "losing responses"] as const) {
  test(`a registry that was ${fault} gets the changes of that time`, async () => {
    const rig = twoNodes();
    rig.start();
    await rig.pass();
    rig.registry = fault;
    for (const image of [3, 4]) {
      rig.emit("MODIFIED", podOf("a", "n1", image));
      await rig.pass(60_000);
    }
    rig.emit("DELETED", podOf("c", "n2", 1));
    equal(rig.isCurrent, false);
    rig.registry = "up";
    await rig.pass(35_000);
    deepEqual([rig.images(), rig.isCurrent], [{ "c/n1": [2, 4] }, true]);
  });
}

test("a registry that has lost its records gets whole lists again", async () => {
  const rig = twoNodes();
  rig.start();
  await rig.pass();
  rig.stored.clear();
  rig.emit("DELETED", podOf("b", "n1", 2));
  await rig.pass();
  deepEqual(rig.images(), { "c/n1": [1], "c/n2": [1] });
});

test("a restored registry is corrected within a minute, although no pod changes", async () => {
  const rig = twoNodes();
  rig.start();
  await rig.pass();
  const old = { state: "old", digests: new Set([digestOf(9)]), confirmedMs: 0 };
  rig.stored.set("c/n1", old).set("c/removed", old).delete("c/n2");
  await rig.pass(30_000);
  deepEqual(rig.images(), { "c/n1": [1, 2], "c/n2": [1] });
});

test("requests stay within the limits, and a node with too many images blocks no other", async () => {
  const range = (length: number) => Array.from({ length }, (_, at) => at);
  const rig = createRig([
    ...range(1_500).map((at) => podOf(`p${at}`, `n${at}`, 1)),
    ...range(runningImagesMax + 1).map((at) => podOf(`q${at}`, "crowded", at)),
    ...range(4_000).map((at) => podOf(`${at}`.padEnd(253, "x"), "wordy", at % 500)),
  ]);
  rig.world.expectError(/over 700 images/);
  rig.start();
  await rig.pass(10_000);
  deepEqual([rig.stored.size, rig.stored.get("c/wordy")?.digests.size], [1_501, 500]);
  for (const reports of rig.requests)
    ok(reports.length <= 1_000 && JSON.stringify({ reports }).length < 1024 * 1024);
});
