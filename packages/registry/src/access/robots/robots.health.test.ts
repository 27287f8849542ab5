import { equal, match } from "node:assert/strict";
import { check } from "../api/testing/api-world.ts";
import { findingsOf } from "../api/testing/findings.ts";

check("a long-lived robot is a finding in the weeks before and after its expiry", async (api) => {
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "team", access }];
  for (const [name, duration] of Object.entries({ ci: 30, build: 1, forever: -1 })) {
    const body = { name, duration, level: "project", permissions };
    equal((await api.call("POST /api/v2.0/robots", { body })).status, 201);
  }
  const after = (days: number) => {
    api.pass(days * 86_400_000);
    return findingsOf(api, "robot-expiry");
  };
  equal(await after(0), "");
  match(await after(24), /^team\+ci: .* expires on .*robot renew team\+ci`.*$/);
  const { json } = await api.call("GET /api/v2.0/robots/1");
  await api.call("PUT /api/v2.0/robots/1", { body: { ...json, duration: 54 } });
  equal(await after(0), "");
  match(await after(31), /expired on/);
  equal(await after(7), "");
});
