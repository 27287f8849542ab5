// What follows a refused change. The tests of `sampan apply` run every kind against a real server.

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import type { Api } from "./api.ts";
import { applyChanges } from "./apply.ts";
import { planChanges } from "./plan.ts";

/** It has the project `shop`, and refuses every write. */
const api: Api = {
  url: "http://sampan.test",
  async send(method, path) {
    const body = path.startsWith("/projects?") ? [{ project_id: 1, name: "shop" }] : [];
    return { status: method === "GET" ? 200 : 400, body, text: "refused", headers: new Headers() };
  },
};

test("a refusal ends the run, or with keepGoing only the changes that depend on it", async () => {
  const shop = {
    name: "shop",
    immutability: [{ tags: "new" }],
    retention: { rules: [{ last_pushed: 1 }] },
  };
  const { changes } = planChanges(
    { projects: [{ name: "shop", immutability: [{ tags: "old" }] }] },
    { projects: [{ name: "other", quota: "1GB" }, shop] },
    { prune: true },
  );
  const run = async (keepGoing: boolean) =>
    (await applyChanges(api, changes, { keepGoing })).map(
      ({ change, error }) => `${change.action} ${change.kind}: ${error?.split(",")[0]}`,
    );
  deepEqual(await run(false), ["create project: refused"]);
  deepEqual(await run(true), [
    "create project: refused",
    "create quota: skipped",
    "create immutability rule: refused",
    "create retention policy: skipped",
    "delete immutability rule: skipped",
  ]);
});
