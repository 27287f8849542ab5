import { equal } from "node:assert/strict";
import { test } from "node:test";
import { created, scriptedApi } from "../../testing/scripted-api.ts";

test("a policy is run with the body that Harbor requires", async (context) => {
  const post = "POST /projects/team-a/preheat/policies/releases";
  const run = await scriptedApi(context, { [post]: created });
  const started = await run(["preheat-policy", "run", "team-a", "releases", "--no-wait"]);
  equal(started.code, 0, started.err);
  equal(started.asked[0], `${post} {"name":"releases"}`);
});
