import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { startAdminSession } from "../testing/admin-session.ts";

test("doctor finds no error in a new registry, and lists mutes until they end", async (context) => {
  const { sampan } = await startAdminSession(context);
  await sampan("doctor", / in \d+ checks?\n/);
  await sampan("doctor mute check-failed x --for 2h --reason planned --json", /"seconds": 7200/);
  await sampan("doctor", /Muted by admin until \S+: check-failed x \(planned\)/);
  await sampan("doctor unmute check-failed", /^unmuted check-failed\n$/);
  deepEqual(JSON.parse(await sampan("doctor --json")).mutes, []);
  await sampan("doctor unmute check-failed", /no such mute/, { code: 1 });
  await sampan("doctor mute disk --for 2h --reason x", /unknown check "disk"/, { code: 1 });
  await sampan("doctor mute check-failed --for 400d --reason x", /out of range/, { code: 2 });
});
