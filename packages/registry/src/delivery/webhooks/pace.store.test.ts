// The rate limits of chat URLs, with the time and the answers given by the test.

import { deepEqual, equal, ok as isTrue } from "node:assert/strict";
import test from "node:test";
import { ok } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../../base/core/project-name.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { type MetaWorld, nowMs, value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { type Attempt, attemptMsMax, waitMsMax } from "./delivery.core.ts";
import { paceIdOf, paces } from "./pace.store.ts";
import { findPolicy, savePolicy } from "./policies.store.ts";
import { parsePolicy } from "./policy-request.api.ts";
import { enqueue, readQueue } from "./queues.store.ts";
import { presentAt } from "./testing/present.ts";
import { type TurnRequest, takeTurn } from "./turns.store.ts";

const by = { actor: "admin", nowMs };
const slack = "https://chat.example/a";
const accepted: Attempt = { outcome: "success", message: "" };

/** Creates a project with one target that has a backlog. Times count from the start of the test. */
async function openQueue(
  { calm: store, read }: MetaWorld,
  name: string,
  { type = "slack", address = slack, backlog = 3 } = {},
) {
  const project = name as ProjectName;
  const created = value(await createProject(store, { ...by, name: project, public: false }));
  const targets = [{ type, address }];
  const fields = parsePolicy({ name, enabled: true, event_types: ["REPLICATION"], targets });
  isTrue(fields.ok);
  const change = { id: null, project, projectId: created.id, origin: "", fields: fields.value };
  const policy = { id: value(await savePolicy(store, change, by)), projectId: created.id };
  const target = (await read((reader) => findPolicy(reader, policy)))?.targets[0];
  isTrue(target);
  const write = async <T>(body: (transaction: Transaction) => Promise<T>) =>
    value(await runTransaction<T, never>(store, async (each) => ok(await body(each))));
  const payload = { type: "REPLICATION", occur_at: 0, operator: "", event_data: {} } as const;
  await write(async (each) => {
    for (let n = 0; n < backlog; n += 1) {
      await enqueue(each, { policy, target }, { uuid: "", payload }, { trigger: "EVENT", nowMs });
    }
  });
  const base = { policy, targetId: target.id, expectedRun: null, made: null, jitter: 1 };
  async function turn(atMs: number, given: Partial<TurnRequest> = {}) {
    const request = {
      ...base,
      ...presentAt(nowMs + atMs),
      claim: { owner: name, run: 1 },
      ...given,
    };
    return (await write((each) => takeTurn(each, request))).type;
  }
  const answer = (atMs: number, attempt = accepted) =>
    turn(atMs, { expectedRun: 1, made: { attempt, target } });
  const dueMs = async (): Promise<number> => {
    const { progress, backlog } = await read((reader) => readQueue(reader, target.id));
    return backlog === 0 ? Number.POSITIVE_INFINITY : Math.max(0, progress.dueMs - nowMs);
  };
  return { name, turn, answer, dueMs };
}

/** Runs the queues until they are empty, and returns the name and the time of each request. */
async function drain(queues: readonly Awaited<ReturnType<typeof openQueue>>[]) {
  const sent: [string, number][] = [];
  for (;;) {
    const times = await Promise.all(queues.map(({ dueMs }) => dueMs()));
    const atMs = Math.min(...times);
    const queue = queues[times.indexOf(atMs)];
    if (queue === undefined || !Number.isFinite(atMs)) return sent;
    for (let next = await queue.turn(atMs); next === "send"; next = await queue.answer(atMs)) {
      sent.push([queue.name, atMs]);
    }
  }
}

test("projects that share a Slack URL take turns at one message a second, and delay no other URL", () =>
  withMeta({}, async (meta) => {
    const sent = await drain([
      await openQueue(meta, "aa"),
      await openQueue(meta, "bb", { address: "https://CHAT.example:443/a" }),
      await openQueue(meta, "cc", { address: "https://chat.example/c" }),
      await openQueue(meta, "dd", { type: "http", address: "https://chat.example/d" }),
    ]);
    const secondsOf = (name: string) => sent.flatMap(([of, ms]) => (of === name ? ms / 1_000 : []));
    deepEqual(secondsOf("aa"), [0, 1, 3]);
    deepEqual(secondsOf("bb"), [2, 4, 5]);
    deepEqual(secondsOf("cc"), [0, 1, 2]);
    deepEqual(secondsOf("dd"), [0, 0, 0]);
  }));

test("a backlog for Teams keeps to every window of a connector and of a workflow", () =>
  withMeta({}, async (meta) => {
    const limits = {
      "https://acme.webhook.office.com/a": { 1: 4, 30: 60, 3600: 100, 7200: 150 },
      "https://prod-1.westus.logic.azure.com/a": { 1: 4, 300: 25 },
    };
    for (const [index, [address, windows]] of Object.entries(limits).entries()) {
      const queue = await openQueue(meta, `p${index}`, { type: "teams", address, backlog: 160 });
      const times = (await drain([queue])).map(([, ms]) => ms);
      equal(times.length, 160);
      for (const [spanS, max] of Object.entries(windows)) {
        const spans = times.slice(max).map((ms, first) => ms - (times[first] ?? 0));
        isTrue(Math.min(...spans) >= Number(spanS) * 1_000, `${max} in ${spanS} s`);
      }
    }
  }));

test("a request in flight and a Retry-After hold all targets of the URL", () =>
  withMeta({}, async (meta) => {
    const [a, b] = [await openQueue(meta, "aa"), await openQueue(meta, "bb")];
    deepEqual([await a.turn(0), await b.turn(5_000)], ["send", "done"]);
    const throttled = { message: "", retryAfterMs: 600_000, isThrottled: true };
    await a.answer(5_000, { ...throttled, outcome: "unavailable" });
    deepEqual([await b.turn(6_000), await b.dueMs(), await a.dueMs()], ["done", 605_000, 605_000]);
    // The first in line never comes, and then the other's process dies during its request.
    deepEqual([await a.turn(605_000), await a.turn(606_000)], ["done", "send"]);
    equal(await b.turn(607_000 + attemptMsMax), "send");
  }));

test("a backlog does not expire while the chat accepts messages", () =>
  withMeta({}, async (meta) => {
    const { turn, answer } = await openQueue(meta, "aa");
    await turn(waitMsMax - 1);
    await answer(waitMsMax - 1);
    equal(await turn(waitMsMax + 1_000), "send");
    await answer(waitMsMax + 1_000, { outcome: "unavailable", message: "" });
    equal(await turn(2 * waitMsMax), "expired");
  }));

test("a damaged rate limit starts afresh", () =>
  withMeta({}, async (meta) => {
    const queue = await openQueue(meta, "team");
    await meta.calm.transact(async (each) => each.put(paces.key(paceIdOf(slack)), Buffer.of(1)));
    equal(await queue.turn(0), "send");
  }));
