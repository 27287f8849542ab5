// The rules of a queue, with the time and the targets' answers given by the test.

import { deepEqual, equal } from "node:assert/strict";
import test from "node:test";
import { ok, trustedTime } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../../base/core/project-name.ts";
import { featurePrefix, under } from "../../base/meta/keys.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { type MetaWorld, nowMs, value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { damageAndRepair } from "../../base/meta/testing/repair.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { disablePolicies, listEnabledPolicies } from "../../recovery/backup/restore-policies.ts";
import { type Attempt, burstMax, historyMax, noProgress, waitMsMax } from "./delivery.core.ts";
import { deletePolicy, findPolicy, savePolicy } from "./policies.store.ts";
import { parsePolicy } from "./policy-request.api.ts";
import {
  enqueue,
  findDelivery,
  queuePositions,
  queueProgress,
  queueTails,
  readQueue,
  webhookDeliveries,
  webhookMessages,
} from "./queues.store.ts";
import { presentAt } from "./testing/present.ts";
import { type TurnRequest, takeTurn } from "./turns.store.ts";

const by = { actor: "admin", nowMs };

async function openQueue({ calm: store, read }: MetaWorld) {
  const project = "hooks" as ProjectName;
  const { id: projectId } = value(
    await createProject(store, { ...by, name: project, public: false }),
  );
  const targets = [{ type: "http", address: "https://ci.example" }];
  const fields = parsePolicy({ name: "ci", enabled: true, event_types: ["REPLICATION"], targets });
  if (!fields.ok) throw new Error(fields.error);
  const change = { id: null, project, projectId, origin: "", fields: fields.value };
  const policy = { id: value(await savePolicy(store, change, by)), projectId };
  const target = (await read((reader) => findPolicy(reader, policy)))?.targets[0];
  if (target === undefined) throw new Error("the policy has no target");
  const write = async <T>(body: (transaction: Transaction) => Promise<T> | T) =>
    value(await runTransaction<T, never>(store, async (each) => ok(await body(each))));
  const payload = { type: "REPLICATION", occur_at: 0, operator: "", event_data: {} } as const;
  const add = (uuid: string) =>
    write((each) =>
      enqueue(each, { policy, target }, { uuid, payload }, { trigger: "EVENT", nowMs }),
    );
  const base = { policy, targetId: target.id, expectedRun: null, made: null, jitter: 1 };
  const turn = (given: Partial<TurnRequest> = {}) =>
    write((each) =>
      takeTurn(each, {
        ...base,
        ...presentAt(given.nowMs ?? nowMs),
        claim: { owner: "a", run: 1 },
        ...given,
      }),
    );
  const state = () => read((reader) => readQueue(reader, target.id));
  /** Makes the next attempt as soon as it is due, and returns the id of its message. */
  async function answer(outcome: Attempt["outcome"]): Promise<string> {
    const at = { nowMs: Math.max(nowMs, (await state()).progress.dueMs) };
    const next = await turn(at);
    if (next.type !== "send") return next.type;
    const made = { attempt: { outcome, message: outcome }, target: next.target };
    await turn({ ...at, expectedRun: 1, made, claim: null });
    return next.message.uuid;
  }
  const statusOf = async (id: number) => (await read((at) => findDelivery(at, policy, id)))?.status;
  return { store, read, policy, target, write, add, turn, state, answer, statusOf };
}

function check(
  name: string,
  body: (queue: Awaited<ReturnType<typeof openQueue>>) => Promise<void>,
) {
  test(name, () => withMeta({}, async (meta) => body(await openQueue(meta))));
}

check(
  "after its records are repaired, a queue continues and sends nothing twice",
  async (queue) => {
    const { store, policy, target } = queue;
    const ids: number[] = [];
    for (const uuid of "abcd") ids.push((await queue.add(uuid)) ?? 0);
    equal(await queue.answer("success"), "a");
    const keys = [
      queueProgress.key(target.id),
      queueTails.key(target.id),
      queuePositions.key({ targetId: target.id, position: 4 }),
      webhookDeliveries.key({ policy: policy.id, delivery: ids[1] ?? 0 }),
      webhookMessages.key({ policy: policy.id, delivery: ids[2] ?? 0 }),
    ];
    for (const key of keys) await damageAndRepair(store, key, nowMs);
    await queue.add("e");
    const turns: string[] = [];
    while (turns.at(-1) !== "done") turns.push(await queue.answer("success"));
    deepEqual(turns, ["again", "again", "again", "d", "e", "done"]);
  },
);

check("an outage holds the queue with backoff, until a delivery expires", async (queue) => {
  for (const uuid of "ab") await queue.add(uuid);
  const waits: number[] = [];
  for (let lastMs = nowMs; waits.length < 11;) {
    equal(await queue.answer("unavailable"), "a");
    const { dueMs } = (await queue.state()).progress;
    waits.push((dueMs - lastMs) / 1_000);
    lastMs = dueMs;
  }
  deepEqual(waits, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
  equal((await queue.turn({ nowMs: (await queue.state()).progress.dueMs - 1 })).type, "done");
  equal((await queue.turn({ nowMs: nowMs + waitMsMax })).type, "expired");
  deepEqual([await queue.statusOf(1), await queue.answer("success")], ["Error", "b"]);
});

check(
  "a target that rejects everything gets five attempts, then one for each event",
  async (queue) => {
    for (const uuid of "abcde") await queue.add(uuid);
    let sent = "";
    for (let n = 0; n < 7; n += 1) sent += await queue.answer("rejected");
    for (const outcome of ["success", "rejected", "success"] as const) {
      sent += await queue.answer(outcome);
    }
    equal(sent, "aaaaabcdee");
    deepEqual(await Promise.all([3, 5].map(queue.statusOf)), ["Error", "Success"]);
  },
);

check("a process whose claim was taken over records nothing", async (queue) => {
  await queue.add("a");
  equal((await queue.turn()).type, "send");
  const other = { owner: "b", run: 2 };
  equal((await queue.turn({ claim: other })).type, "done");
  equal((await queue.turn({ claim: other, expectedRun: 1 })).type, "send");
  const made = { attempt: { outcome: "success", message: "" }, target: queue.target } as const;
  equal((await queue.turn({ expectedRun: 1, made })).type, "done");
  equal(await queue.statusOf(1), "Pending");
});

check("the backlog and the history are bounded", async (queue) => {
  const { write, target } = queue;
  const skipTo = (last: number, done: number) =>
    write((transaction) => {
      queueTails.put(transaction, target.id, { last, dropped: 0, triggeredMs: {} });
      queueProgress.put(transaction, target.id, { ...noProgress, done });
    });
  for (const uuid of "ab") await queue.add(uuid);
  await skipTo(historyMax, historyMax);
  await queue.add("c");
  equal(await queue.answer("success"), "c");
  deepEqual(await Promise.all([1, 2, 3].map(queue.statusOf)), [undefined, "Pending", "Success"]);

  await skipTo(burstMax - 1, 0);
  deepEqual([await queue.add("d"), await queue.add("e")], [4, null]);
  const { backlog, tail } = await queue.state();
  deepEqual([backlog, tail.dropped], [burstMax, 1]);
});

check("the global switch and a restore's --disable-policies hold the backlog", async (queue) => {
  const { store } = queue;
  const enable = (notification_enable: boolean) =>
    changeConfiguration(store, { ...by, change: { notification_enable } });
  for (const uuid of "ab") await queue.add(uuid);
  value(await enable(false));
  equal(await queue.answer("success"), "done");
  value(await enable(true));
  equal(await queue.answer("success"), "a");
  deepEqual((await listEnabledPolicies(store)).webhook, ["hooks/ci"]);
  await disablePolicies(store, nowMs);
  deepEqual([await queue.answer("success"), await queue.statusOf(2)], ["done", "Pending"]);
});

check("a deleted policy leaves no record", async (queue) => {
  for (const uuid of "ab") await queue.add(uuid);
  await queue.answer("success");
  value(await deletePolicy(queue.store, queue.policy, by));
  await queue.turn();
  const all = under(featurePrefix("webhooks", 1).slice(0, -1));
  deepEqual(await queue.read((reader) => reader.scan(all, { limit: 10 })), []);
});

check(
  "a leap of the clock expires no delivery, and its retry follows the correction",
  async (queue) => {
    let wallMs = nowMs;
    const time = trustedTime({ now: () => wallMs, monotonic: () => 0 });
    await queue.add("a");
    wallMs += 52 * waitMsMax;
    equal((await queue.turn({ nowMs: wallMs, time })).type, "send");
    const made = {
      attempt: { outcome: "unavailable", message: "down" },
      target: queue.target,
    } as const;
    equal((await queue.turn({ nowMs: wallMs, time, made, expectedRun: 1 })).type, "done");
    wallMs = nowMs;
    equal((await queue.turn({ time })).type, "send");
  },
);
