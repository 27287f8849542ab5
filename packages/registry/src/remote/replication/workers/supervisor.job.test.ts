// Two processes on one policy, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ok } from "@sampan/env";
import { giveUpMs, takeoverMs } from "../../../base/jobs/jobs.core.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import {
  type MetaWorld,
  pushImage,
  repository,
  testImage,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import type { RegistryConnection } from "../../registries/client.ts";
import { RuleSync } from "../rules/sync.ts";
import { wire } from "../rules/wire.api.ts";
import { createMirrorPolicies } from "../testing/simulation.ts";
import { policyLeases } from "./lease.store.ts";
import { findLease } from "./lease.ts";
import { Supervisor } from "./supervisor.job.ts";

const policyId = 1;

async function queueImage({ calm }: MetaWorld): Promise<void> {
  await pushImage(calm, repository("library/app"), testImage("app"), ["v1"]);
  await createMirrorPolicies(calm, 1);
}

/** Starts a process whose transfers hang until they are aborted. `transfers` has their signals. */
function startProcess({ world, calm }: MetaWorld, owner: string) {
  const process = world.process(owner);
  const { env } = process;
  const transfers: AbortSignal[] = [];
  const connection: Pick<RegistryConnection, "prepareRepository" | "close"> = {
    async prepareRepository(_name, signal) {
      assert.ok(signal !== undefined);
      transfers.push(signal);
      await env.clock.sleep(3_600_000, signal);
      return ok(null);
    },
    close() {},
  };
  const deps = {
    store: calm,
    rules: new RuleSync(env, { store: calm, wire }),
    connect: async () => ok(connection as RegistryConnection),
    localRepository: () => assert.fail("no transfer gets as far as reading the source"),
    createProject: () => assert.fail("the policy pushes"),
  };
  const end = new AbortController();
  const running = runLoops(env, [new Supervisor(env, deps, owner).loop], end.signal);
  const stop = async () => {
    end.abort();
    await running;
  };
  return { process, transfers, stop };
}

test("a second process takes over a policy only after the holder has died", () =>
  withMeta({}, async (meta) => {
    const { clock } = meta.env;
    await queueImage(meta);
    const first = startProcess(meta, "first");
    await clock.sleep(5_000);
    const second = startProcess(meta, "second");
    await clock.sleep(2 * takeoverMs);
    assert.deepEqual([first.transfers.length, second.transfers.length], [1, 0]);
    first.process.kill();
    await clock.sleep(giveUpMs);
    assert.equal(second.transfers.length, 0);
    await clock.sleep(takeoverMs);
    assert.equal(second.transfers.length, 1);
    await second.stop();
  }));

test("a process that has lost its lease aborts its transfers and leaves the new lease", () =>
  withMeta({}, async (meta) => {
    const { clock } = meta.env;
    await queueImage(meta);
    const first = startProcess(meta, "first");
    await clock.sleep(5_000);
    assert.equal(first.transfers[0]?.aborted, false);
    await meta.calm.transact(async (transaction) => {
      const lease = (await findLease(transaction, policyId)) ?? assert.fail();
      const taken = { ...lease, owner: "second", birthTs: "1", writeTs: "1" };
      policyLeases.put(transaction, { policy: policyId }, taken);
    });
    await clock.sleep(giveUpMs);
    assert.deepEqual(
      first.transfers.map(({ aborted }) => aborted),
      [true],
    );
    assert.equal((await meta.read((reader) => findLease(reader, policyId)))?.owner, "second");
    await first.stop();
  }));
