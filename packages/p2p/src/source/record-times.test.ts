// Saved permissions and public records under a wrong wall clock.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { trustedTime } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { LoginGrants, type StoredVerdict } from "./login-grants.ts";
import { PublicContent, type PublicRecord } from "./public-content.ts";
import type { RecordStore } from "./record-files.ts";

const hourMs = 3_600_000;
const yearMs = 8_760 * hourMs;
const digest = computeDigest(Buffer.from("blob"));
const blob = { registry: "registry.example", repository: "app", credential: "", digest };
const login = { ...blob, credential: `Basic ${btoa("user:password")}` };

function storeOf<Item>(disk: Map<string, Item>): RecordStore<Item> {
  return {
    loaded: [...disk.values()],
    save: (key, item) => void (item === null ? disk.delete(key) : disk.set(key, item)),
  };
}

function createHost() {
  const world = createSimulatedWorld(1);
  const verdicts = new Map<string, StoredVerdict>();
  const records = new Map<string, PublicRecord>();
  const options = { maxAgeMs: hourMs, tagMaxAgeMs: null, slowHash: async (text: string) => text };
  const open = (env = world.env) => {
    const grants = new LoginGrants(env, storeOf(verdicts), options);
    const content = new PublicContent(env.clock, storeOf(records), options);
    const note = async (isAllowed: boolean): Promise<void> => {
      await pass(10);
      await grants.note(login, { isAllowed, atMs: env.clock.now() });
      content.addBlob(blob, { bytes: 4, content: null });
    };
    const serves = async () => [await grants.allows(login), content.findBlob(blob) !== null];
    return { grants, note, serves };
  };
  const pass = (ms: number) => world.drive(world.env.clock.sleep(ms));
  const jump = (ms: number) => world.main.jumpWallClock(ms);
  return { world, open, pass, jump, stored: () => verdicts.size + records.size };
}

for (const byMs of [8 * hourMs, -8 * hourMs, yearMs, -yearMs, -1_700_000_000_000]) {
  test(`records survive a step of ${byMs} ms, and expire after it`, async () => {
    const { open, pass, jump, stored } = createHost();
    const node = open();
    await node.note(false);
    await node.note(true);
    jump(byMs);
    for (const each of [node, open()]) deepEqual(await each.serves(), [byMs < 0, byMs < 0]);
    jump(-byMs);
    deepEqual(await open().serves(), [true, true]);
    await pass(hourMs);
    deepEqual(await open().serves(), [false, false]);
    equal(stored(), 0);
  });

  test(`the last verdict wins across a step of ${byMs} ms`, async () => {
    for (const isAllowed of [true, false]) {
      const { open, jump } = createHost();
      const node = open();
      await node.note(true);
      jump(byMs);
      await node.note(!isAllowed);
      equal(await node.grants.allows(login), !isAllowed);
      jump(-byMs);
      await node.grants.find(login);
      await node.note(isAllowed);
      for (const { grants } of [node, open()]) equal(await grants.allows(login), isAllowed);
    }
  });
}

test("records from the future get their usual life, with or without the clock's history", async () => {
  for (const hasHistory of [true, false]) {
    const { world, open, pass, jump, stored } = createHost();
    jump(yearMs);
    await open().note(true);
    const { env } = world.process("restarted");
    if (hasHistory) trustedTime(env.clock).resume(trustedTime(world.env.clock).history());
    deepEqual(await open(env).serves(), [true, true]);
    await pass(hourMs);
    deepEqual(await open(env).serves(), [false, false]);
    equal(stored(), 0);
  }
});
