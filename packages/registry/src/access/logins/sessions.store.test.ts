import assert from "node:assert/strict";
import { test } from "node:test";
import { trustedTime } from "@sampan/env";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { createSession, sessionRecords } from "./sessions.store.ts";

const hourMs = 3_600_000;
const startMs = Date.UTC(2027, 0, 1);

for (const byMs of [8 * hourMs, -8 * hourMs, 8_760 * hourMs, -startMs]) {
  test(`a login under a clock that is wrong by ${byMs / hourMs} hours ends no session`, () =>
    withMeta({}, async ({ calm: store }) => {
      let [passedMs, wrongMs] = [0, 0];
      const clock = { now: () => startMs + passedMs + wrongMs, monotonic: () => passedMs };
      const common = { user: "ann", idleMsMax: hourMs, time: trustedTime(clock) };
      const logIn = async (name: string) => {
        const session = { userId: 1, stamp: "", createdMs: clock.now(), usedMs: clock.now() };
        value(await createSession(store, { ...common, name, session }));
      };
      const find = (name: string) =>
        withSnapshot(store, (reader) => sessionRecords.get(reader, name));
      await logIn("d");
      wrongMs = byMs;
      await logIn("c");
      assert.notEqual(await find("d"), null);
      wrongMs = 0;
      await logIn("b");
      passedMs = 2 * hourMs;
      await logIn("a");
      assert.deepEqual([await find("c"), await find("d")], [null, null]);
    }));
}
