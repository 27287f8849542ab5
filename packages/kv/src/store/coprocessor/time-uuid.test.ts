import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createTimeUuids } from "./time-uuid.ts";

test("a UUID has version 1 and the clock's time, and none repeats while the clock stands", () => {
  const { clock, random } = createSimulatedWorld(1).env;
  // The time of the example in RFC 9562, appendix A.1.
  const env = { random, clock: { ...clock, now: () => Date.UTC(2022, 1, 22, 19, 22, 22) } };
  const uuids = [createTimeUuids(env), createTimeUuids(env)].flatMap((next) => [next(), next()]);
  assert.match(
    uuids[0] ?? "",
    /^c232ab00-9414-11ec-[89ab][0-9a-f]{3}-[0-9a-f][13579bdf][0-9a-f]{10}$/,
  );
  assert.equal(new Set(uuids).size, 4);
});
