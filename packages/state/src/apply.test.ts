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

/** Creates three projects with a label each, and returns the number of listings and the labels' projects. */
async function createProjects(readStatus: number) {
  const projects: { project_id: number; name: string }[] = [];
  const seen = { listings: 0, labelled: [] as unknown[] };
  const server: Api = {
    url: api.url,
    async send(method, path, sent) {
      const { project_name: name = "", project_id: id } = (sent ?? {}) as Record<string, string>;
      const answer = (status: number, body: unknown) => ({
        status,
        body,
        text: "",
        headers: new Headers(),
      });
      if (method === "POST" && path === "/projects")
        projects.push({ project_id: 11 + projects.length, name });
      if (method === "POST" && path === "/labels") seen.labelled.push(id);
      const one = projects.find((each) => path === `/projects/${each.name}`);
      if (one !== undefined) return answer(readStatus, readStatus === 200 ? one : null);
      if (!path.startsWith("/projects?")) return answer(200, []);
      seen.listings += 1;
      return answer(200, [...projects]);
    },
  };
  const wanted = ["a", "b", "c"].map((name) => ({ name, labels: [{ name: "tested" }] }));
  await applyChanges(server, planChanges({}, { projects: wanted }, {}).changes);
  return seen;
}

test("the projects are listed once, however many are created", async () => {
  deepEqual(await createProjects(200), { listings: 1, labelled: [11, 12, 13] });
});

test("a new project that the caller cannot read is found in the list", async () => {
  deepEqual((await createProjects(403)).labelled, [11, 12, 13]);
});
