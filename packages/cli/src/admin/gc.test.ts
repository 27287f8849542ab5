import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { created, scriptedApi } from "../testing/scripted-api.ts";

test("a wait for a held garbage collection says why it waits", async (context) => {
  let polls = 0;
  const run = await scriptedApi(context, {
    "POST /system/gc/schedule": { ...created, headers: { location: "/system/gc/7" } },
    get "GET /system/gc/7"() {
      return { id: 7, job_status: polls++ === 0 ? "Running" : "Success", job_parameters: "{}" };
    },
    "GET /jobservice/queues": [{ job_type: "GARBAGE_COLLECTION", hold: "on hold until later" }],
  });
  const { code, err } = await run(["gc", "run", "--wait"]);
  equal(code, 0, err);
  match(err, /^garbage collection 7 is on hold until later$/m);
});
