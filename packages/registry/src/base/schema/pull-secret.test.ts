import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { pullSecretName } from "./pull-secret.ts";

test("any robot's name becomes a DNS subdomain", () => {
  equal(pullSecretName("robot$team-a+ci"), "robot-team-a.ci");
  for (const name of ["$", "机器人$a_b+c", "A._b-+-c.", "a-".repeat(300), "İ".repeat(300), '"\n']) {
    match(`${pullSecretName(name)}.`, /^(?=.{2,254}$)(?:[a-z0-9](?:[-a-z0-9]*[a-z0-9])?\.)+$/);
  }
});
