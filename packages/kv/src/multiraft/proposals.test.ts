// Proposals made while an entry is in flight are batched into one entry, but each has its own
// result.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AssertionError, errorCode, IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createWriteBatch } from "../engine/write-batch.ts";
import { Groups } from "./groups.ts";
import { joinProposals, splitProposals } from "./joined-proposals.ts";
import { createPlainStateMachine, type StateMachine } from "./state-machine.ts";
import { FailingNode, keysOf } from "./testing/failing-node.ts";

const id = 7;
const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };
const options = { tickMs: 100, logBytesMax: 10_000_000, entriesKept: 100 };

test("proposals come out of an entry as they went in", () => {
  for (const texts of [[], [""], ["a"], ["a", "", "bcd"]]) {
    const joined = joinProposals(texts.map((text) => Buffer.from(text)));
    assert.deepEqual(splitProposals(joined).map(String), texts);
    for (let length = 1; length < joined.length; length += 1) {
      const part = () => splitProposals(joined.subarray(0, length));
      const isWhole = texts.some((_, at) => {
        return joinProposals(texts.slice(0, at).map((text) => Buffer.from(text))).length === length;
      });
      if (isWhole) part();
      else assert.throws(part, AssertionError);
    }
  }
});

/** A single-member group whose state machine rejects marked changes. */
async function openGroup(node: FailingNode) {
  const plain = createPlainStateMachine(range);
  const machine: StateMachine = {
    ...plain,
    apply: (batch, data) => {
      const isRefused = Buffer.from(data).includes("refused");
      return isRefused ? new IoError("stale-region", "asked for") : plain.apply(batch, data);
    },
  };
  const { data, life, logs } = node;
  const groups = new Groups(life.env, { logs, data, send: () => undefined }, options);
  await groups.create(id, [1]);
  const group = await groups.open({ id, peer: 1, machine });
  void groups.run(new AbortController().signal);
  await life.env.clock.sleep(5_000);
  const put = (key: string, bytes = 1) => {
    const batch = createWriteBatch();
    batch.put("default", Buffer.from(`z${key}`), Buffer.alloc(bytes));
    return groups.propose(group, Buffer.from(batch.encoded()));
  };
  return { put, lastIndex: () => group.node.status.lastIndex };
}

async function withGroup(
  body: (group: Awaited<ReturnType<typeof openGroup>>, node: FailingNode) => Promise<void>,
): Promise<void> {
  const world = createSimulatedWorld(1);
  const node = new FailingNode(world, "node");
  await world.drive(openGroup(node).then((group) => body(group, node)));
}

test("proposals made while an entry is in flight form one following entry", () =>
  withGroup(async ({ lastIndex, put }, node) => {
    const before = lastIndex();
    const first = put("a");
    await node.life.env.clock.sleep(0);
    const later = ["b", "c", "d"].map((key) => put(key));
    await Promise.all([first, ...later]);
    assert.equal(lastIndex() - before, 2);
    assert.deepEqual(await keysOf(node), ["a", "b", "c", "d"]);
  }));

test("one proposal of an entry can be rejected on its own", () =>
  withGroup(async ({ lastIndex, put }, node) => {
    const before = lastIndex();
    const answers = await Promise.allSettled([put("a"), put("refused"), put("b")]);
    assert.equal(lastIndex() - before, 1);
    assert.deepEqual(
      answers.map((answer) => (answer.status === "rejected" ? errorCode(answer.reason) : "done")),
      ["done", "stale-region", "done"],
    );
    assert.deepEqual(await keysOf(node), ["a", "b"]);
  }));

test("large proposals have entries of their own, and wait for none", () =>
  withGroup(async ({ lastIndex, put }) => {
    const before = lastIndex();
    await Promise.all(["a", "b", "c"].map((key) => put(key, 200_000)));
    assert.equal(lastIndex() - before, 3);
  }));
