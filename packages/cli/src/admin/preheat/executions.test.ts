import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { created, scriptedApi } from "../../testing/scripted-api.ts";

test("a policy is run with the body that Harbor requires", async (context) => {
  const post = "POST /projects/team-a/preheat/policies/releases";
  const run = await scriptedApi(context, { [post]: created });
  const started = await run(["preheat-policy", "run", "team-a", "releases", "--no-wait"]);
  equal(started.code, 0, started.err);
  equal(started.asked[0], `${post} {"name":"releases"}`);
});

test("a wait that times out says that the execution is on hold", async (context) => {
  const policy = "/projects/team-a/preheat/policies/releases";
  const run = await scriptedApi(context, {
    [`POST ${policy}`]: { ...created, headers: { location: `${policy}/executions/7` } },
    [`GET ${policy}/executions/7`]: { id: 7, status: "Running" },
    "GET /jobservice/queues": [{ job_type: "P2P_PREHEAT", hold: "on hold until later" }],
  });
  const { code, err } = await run(["preheat-policy", "run", "team-a", "releases", "--timeout=1"]);
  equal(code, 1);
  match(err, /waiting for execution 7 of releases: on hold until later/);
  match(err, /did not finish in 1 s; it is on hold until later/);
});
