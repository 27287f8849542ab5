import { equal } from "node:assert/strict";
import { test } from "node:test";
import { ticketLeftMs } from "./ticket-time.ts";

test("a ticket lasts 90 s on its supernode's clock", () => {
  for (const aheadMs of [0, 300_000, -300_000, 28_800_000, -28_800_000]) {
    equal(ticketLeftMs(aheadMs + 60_000, [aheadMs]), 90_000);
    equal(ticketLeftMs(aheadMs - 30_000, [aheadMs]), 0);
  }
  for (const unknown of [[], [null]]) equal(ticketLeftMs(60_000, unknown), 90_000);
});

test("a clock that is or was hours wrong prolongs no ticket", () => {
  equal(ticketLeftMs(28_800_000, [0]), 0);
  equal(ticketLeftMs(-30_000, [0, -28_800_000]), 0);
});
