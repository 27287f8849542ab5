import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { PartSlots } from "./part-slots.ts";

const outage = new IoError("unavailable", "cannot reach S3");

test("uploads that wait for a slot fail with the part that found S3 unavailable", async () => {
  const slots = new PartSlots(1);
  await slots.acquire();
  const waiting = [slots.acquire(), slots.acquire()];
  slots.release(outage);
  await Promise.all(waiting.map((each) => assert.rejects(each, outage)));
  await assert.doesNotReject(slots.acquire(), "a later upload tries again");
});

test("uploads keep waiting while S3 accepts other parts", async () => {
  const slots = new PartSlots(2);
  await Promise.all([slots.acquire(), slots.acquire()]);
  const waiting = Promise.all([slots.acquire(), slots.acquire()]);
  slots.release(null);
  slots.release(outage);
  await assert.doesNotReject(waiting);
});
