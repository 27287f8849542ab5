// Schedules of system jobs, as clients set and read them.

import assert from "node:assert/strict";
import { check } from "./testing/api-world.ts";

check("a schedule is stored and shown in Harbor's six-field form", async ({ call }) => {
  const path = "/api/v2.0/system/gc/schedule";
  const forms = [
    ["30 2 * * *", "0 30 2 * * *"],
    ["@daily", "0 0 0 * * *"],
    ["0 30 2 * * 1", "0 30 2 * * 1"],
  ];
  for (const [cron, stored] of forms) {
    const set = await call(`PUT ${path}`, { body: { schedule: { type: "Custom", cron } } });
    assert.equal(set.status, 200, set.text);
    assert.equal((await call(`GET ${path}`)).json.schedule.cron, stored);
  }
});
