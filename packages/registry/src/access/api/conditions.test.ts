// Every route that edits a record takes If-Match, and checks it atomically with its write.

import { deepEqual, equal, ok } from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { outboxRows } from "../../base/events/tables.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";
import { apiBase, unknownETag } from "../../base/schema/index.ts";
import { readScript } from "../../operation/audit/recording/testing/script.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { recordRouteOf } from "./conditions.ts";
import type { Route } from "./route.ts";
import { type Api, admin, check } from "./testing/api-world.ts";
import { withRegistry } from "./testing/matrix-world.ts";
import { routes } from "./testing/routes.ts";

/** The PUT and PATCH routes that edit no record which a user has read. */
const unconditional = {
  "only starts, stops or renews work": `
    StopExecution actionPendingJobs operateRetentionExecution sampanRenewBackup stopGC stopPurge
    stopReplication stopRunningJob`,
  "only adds a name to a set": `
    sampanAddOverride sampanEvictKvStore sampanEvictNode sampanRemoveKvStore sampanReserveHost
    sampanReserveName`,
  "takes the state of another registry": `
    sampanDeleteImportedContent sampanImportRobot sampanImportUser sampanOfferBlocks
    sampanOfferProjectRules sampanReserveImportedIds sampanUpdateImportLedger sampanUpdateImportedContent`,
};

/** The script has no OIDC user and no second factor, and leaves a preheat execution running. */
const notInScript = ["DeleteInstance", "DeletePolicy", "sampanResetSecondFactor", "setCliSecret"];

const operationsOf = (all: readonly Route[]) => all.map(({ operation }) => operation).sort();
const staleTag = `"${"0".repeat(32)}"`;

test("every PUT and PATCH takes a condition, unless it edits no record", () => {
  const without = routes.filter(
    (route) => /^(?:PUT|PATCH)$/.test(route.method) && recordRouteOf(route, routes) === null,
  );
  const listed = Object.values(unconditional).join(" ").trim().split(/\s+/);
  deepEqual(
    operationsOf(without),
    listed.sort(),
    "give the route's audit a state, or the route a record",
  );
});

/** Returns the route that the router would choose, and its parameters. */
function match(method: string, url: string) {
  const found = routes.flatMap((route) => {
    const pattern = route.path.replace("*", "").replace(/:(\w+)/g, "(?<$1>[^/?]+)");
    const matched = route.method === method && new RegExp(`^${pattern}(?:\\?|$)`).exec(url);
    return matched ? { route, params: matched.groups ?? {} } : [];
  });
  return found.sort((a, b) => Object.keys(a.params).length - Object.keys(b.params).length)[0];
}

const countEvents = (store: Store): Promise<number> =>
  withSnapshot(store, async (at) => (await at.scan(outboxRows.range(), { limit: 1_000 })).length);

test("each of them refuses an old ETag without any effect, and accepts the current one", (t) =>
  withRegistry(async ({ store, send }) => {
    const untested = new Set(routes.filter((route) => recordRouteOf(route, routes) !== null));
    let id = "";
    for (const requestWith of await readScript(t)) {
      const request = requestWith(id);
      const what = `${request.method} ${request.path}`;
      const { route, params } = match(request.method, request.path) ?? {};
      const record = route && recordRouteOf(route, routes);
      const headers: Record<string, string> = {};
      if (route && record) {
        const body = JSON.parse(request.body ?? "null");
        const values = new Map(
          Object.entries(route.record?.paramsOf?.({ body } as never) ?? params ?? {}),
        );
        const path = record.path.replace(/:(\w+)/g, (_, name: string) => String(values.get(name)));
        const readTag = async () =>
          (await send({ method: "GET", path, body: null }, admin)).headers.get("etag");
        const [tag, events] = [await readTag(), await countEvents(store)];
        ok(tag, `GET ${path} has no ETag`);
        const refused = await send({ ...request, headers: { "If-Match": staleTag } }, admin);
        equal(
          `${refused.status} ${refused.headers.get("x-sampan-error-code")}`,
          "412 record-changed",
          what,
        );
        deepEqual([await readTag(), await countEvents(store)], [tag, events], what);
        headers["If-Match"] = tag;
        untested.delete(route);
      }
      const response = await send({ ...request, headers }, admin);
      ok(response.status < 300, `${what}: ${response.text}`);
      id = response.headers.get("location")?.split("/").at(-1) ?? id;
    }
    deepEqual(operationsOf([...untested]), notInScript, "add a request to requests.txt");
  }));

const hook = (name: string) => ({
  name,
  event_types: ["PUSH_ARTIFACT"],
  targets: [{ type: "http", address: "https://a.invalid/", secret: name }],
});

async function tagAt({ call }: Api, path: string, authorization = admin): Promise<string> {
  return (await call(`GET ${path}`, { authorization })).headers.get("etag") ?? "";
}

check("of concurrent changes with one ETag, exactly one is applied", async (api) => {
  const hooks = `${apiBase}/projects/team/webhook/policies`;
  const created = await api.call(`POST ${hooks}`, { body: hook("first") });
  for (const [path, bodyOf] of [
    [created.headers.get("location") ?? "", (at: number) => hook(`hook-${at}`)],
    [`${apiBase}/configurations`, (at: number) => ({ session_timeout: 100 + at })],
    [
      `${apiBase}/projects/team`,
      (at: number) => ({ metadata: { trash_retention: `${at + 10}d` } }),
    ],
  ] as const) {
    const headers = { "If-Match": await tagAt(api, path) };
    const sent = [0, 1, 2, 3].map((at) => api.call(`PUT ${path}`, { headers, body: bodyOf(at) }));
    deepEqual(
      (await Promise.all(sent)).map(({ status }) => status).sort(),
      [200, 412, 412, 412],
      path,
    );
  }
});

check("a member's ETag counts, also after a proxy has changed it", async (api) => {
  const { authorization } = await api.addUser("ann", "projectAdmin");
  const path = `${apiBase}/projects/team`;
  const tag = await tagAt(api, path, authorization);
  const put = async (condition: string, severity: string) => {
    const given = {
      authorization,
      headers: { "If-Match": condition },
      body: { metadata: { severity } },
    };
    return (await api.call(`PUT ${path}`, given)).status;
  };
  equal(await put(`${staleTag}, W/${tag.slice(0, -1)}-gzip"`, "low"), 200);
  deepEqual(
    [await put(tag, "high"), await put("text", "high"), await put("*", "high")],
    [412, 412, 200],
  );
});

check("a condition reveals nothing to a stranger, and is never ignored", async (api) => {
  const { authorization } = await api.addUser("bob");
  const headers = { "If-Match": staleTag };
  const body = { realname: "Bob", email: "bob@example.com" };
  equal((await api.call(`PUT ${apiBase}/users/1`, { authorization, headers, body })).status, 403);
  equal((await api.call(`PUT ${apiBase}/overrides?name=a`, { headers })).status, 400);
});

check("a deletion by tag spares an image that was pushed after the tags were read", async (api) => {
  const path = `${apiBase}/projects/library/repositories/app/artifacts/latest`;
  const push = (name: string) =>
    pushImage(api.store, repository("library/app"), testImage(name), ["latest"]);
  const remove = async (tag: string) =>
    (await api.call(`DELETE ${path}`, { headers: { "If-Match": tag } })).status;
  await push("old");
  const old = await tagAt(api, `${path}/tags`);
  await push("new");
  equal(await remove(old), 412);
  equal(await remove(await tagAt(api, `${path}/tags`)), 200);
});

for (const [path, query] of [
  ["/projects/team/repositories/app", "permanent=true&artifact_count"],
  ["/projects/team", "recursive=true&repo_count"],
]) {
  check(`DELETE ${path} deletes nothing unless it finds the expected count`, async (api) => {
    for (const [name, tag] of [
      ["app", "a"],
      ["app", "b"],
      ["web", "a"],
    ] as const)
      await pushImage(api.store, repository(`team/${name}`), testImage(tag), [tag]);
    const headers = { "If-Match": await tagAt(api, apiBase + path) };
    const remove = (count: number) =>
      api.call(`DELETE ${apiBase}${path}?${query}=${count}`, { headers });
    const events = await countEvents(api.store);
    for (const count of [0, 1, 3]) {
      const refused = await remove(count);
      equal(refused.headers.get("x-sampan-error-code"), "record-changed");
      ok(refused.text.includes(`is 2, not ${count}`), refused.text);
    }
    equal((await remove(-1)).status, 400);
    equal(await countEvents(api.store), events);
    equal((await remove(2)).status, 200);
    equal((await api.call(`GET ${apiBase}${path}`)).status, 404);
  });
}

check(
  "a caller that may change a record but not read it gets its ETag from a refusal",
  async (api) => {
    const created = await api.call(`POST ${apiBase}/projects/team/webhook/policies`, {
      body: hook("first"),
    });
    const path = created.headers.get("location") ?? "";
    const access = [{ resource: "notification-policy", action: "update" }];
    const permissions = [{ kind: "project", namespace: "team", access }];
    const { json: robot } = await api.call(`POST ${apiBase}/robots`, {
      body: { name: "writer", level: "project", duration: -1, permissions },
    });
    const writer = basic(robot.name, robot.secret);
    const put = (authorization: string, tag: string) =>
      api.call(`PUT ${path}`, {
        authorization,
        headers: { "If-Match": tag },
        body: hook("second"),
      });
    equal((await api.call(`GET ${path}`, { authorization: writer })).status, 403);
    const stranger = await put((await api.addUser("bob")).authorization, unknownETag);
    deepEqual([stranger.status, stranger.headers.get("etag")], [403, null]);
    const refused = await put(writer, unknownETag);
    const tag = await tagAt(api, path);
    deepEqual([refused.status, refused.headers.get("etag")], [412, tag]);
    deepEqual([(await put(writer, tag)).status, (await put(writer, tag)).status], [200, 412]);
  },
);

check("a rule whose pattern is compared with the existing tags takes a condition", async (api) => {
  await pushImage(api.store, repository("team/app"), testImage("app"), ["rel-.1"]);
  const rules = `${apiBase}/projects/team/immutabletagrules`;
  const selector = (decoration: string, pattern: string) => [
    { kind: "doublestar", decoration, pattern },
  ];
  const body = {
    tag_selectors: selector("matches", "rel-.*"),
    scope_selectors: { repository: selector("repoMatches", "**") },
  };
  const path = (await api.call(`POST ${rules}`, { body })).headers.get("location");
  const headers = { "If-Match": await tagAt(api, rules) };
  equal((await api.call(`DELETE ${path}`, { headers })).status, 200);
});
