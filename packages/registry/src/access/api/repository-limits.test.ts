// A caller that is limited to repositories can use those, and learns nothing of the others.

import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import { projectCatalogue } from "../../base/core/robot-permissions.ts";
import {
  digestOf,
  pushImage,
  repository,
  testImage,
  value,
} from "../../base/meta/testing/meta-world.ts";
import { scanExportDataType } from "../../base/schema/index.ts";
import { routes as distributionRoutes } from "../../content/distribution/routes.ts";
import { finishProjectDeletions } from "../../content/repositories/repository-removal.ts";
import { finding, pushScanned } from "../../security/security-hub/testing/scanned.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { revalidateMs } from "../auth/verification/credential-cache.ts";
import { createGroup } from "../groups/groups.store.ts";
import { addMember, setMemberRole } from "../members/members.store.ts";
import { findUserById, putUser } from "../users/users.store.ts";
import { type Api, admin, check } from "./testing/api-world.ts";
import { drainOutbox } from "./testing/audit-entries.ts";
import { makeLimitedUser, makeRobot, makeTargets, withRegistry } from "./testing/matrix-world.ts";
import { routes } from "./testing/routes.ts";
import { requestFor, type SampleRequest, type Targets } from "./testing/sample-requests.ts";

const v2 = "/api/v2.0";
const team = `${v2}/projects/team`;
const withBin = { metadata: { trash_retention: "7d" } };
const inTeam = { project: "team" as ProjectName, actor: "admin", nowMs: 0 };
const get = (path: string): SampleRequest => ({ method: "GET", path, body: null });

// Everything in the foreign repository has "hidden" in its name, or one of these digests.
const live = testImage("team/hidden:hidden-tag").digest;
const deleted = testImage("team/hidden:hidden-old").digest;
const blob = digestOf("{}");
const traces = ["hidden", ...[live, deleted, blob].map((digest) => digest.slice(7, 19))];
const guesses = [
  "hid",
  "hidden",
  "team/hidden",
  "team/hidden:hidden-tag",
  "hidden-tag",
  "cve-hidden",
  live,
];
const filters = [
  "name=~hid",
  "tags=hidden-tag",
  "resource=~hid",
  `blob_digest=${blob}`,
  "project_id=2",
];
const parameterValues: Readonly<Record<string, readonly string[]>> = {
  q: [...guesses, ...filters],
  sort: ["-name", "creation_time", "-size"],
  digest: [live, deleted, deleted.slice(7, 15)],
  project: ["team"],
};

/** Returns each route's sample request, and variants that ask for the foreign repository in every field. */
function allRequests(targets: Targets): SampleRequest[] {
  const fieldsOf = (schema?: { properties?: Record<string, { type?: unknown }> }) =>
    Object.entries(schema?.properties ?? {});
  const management = routes.flatMap(({ operation, schema, access }) => {
    const sample = requestFor(operation, targets);
    assert.ok(sample !== null);
    if (access === "open" || (typeof access === "object" && "system" in access)) return sample;
    const url = new URL(sample.path, "http://host");
    const paths = [
      sample.path,
      sample.path
        .replace(/\/repositories\/\w+/, "/repositories/hidden")
        .replace(/\/(v1|none)\b/g, "/hidden-tag"),
      sample.path.replace(
        /\/repositories\/\w+\/artifacts\/\w+/,
        `/repositories/app/artifacts/${live}`,
      ),
    ];
    for (const [name, { type }] of fieldsOf(schema.query)) {
      for (const text of parameterValues[name] ??
        (type === "string" ? guesses : [type === "boolean" ? "true" : "1"])) {
        const query = new URLSearchParams({
          ...Object.fromEntries(url.searchParams),
          [name]: text,
        });
        paths.push(`${url.pathname}?${query}`);
      }
    }
    const bodies = fieldsOf(schema.body)
      .filter(([name]) => ["repository", "reference"].includes(name))
      .flatMap(([name]) => ["team/hidden", deleted].map((text) => ({ [name]: text })))
      .map((field) => ({
        ...sample,
        body: JSON.stringify({ ...JSON.parse(sample.body ?? ""), ...field }),
      }));
    return [...[...new Set(paths)].map((path) => ({ ...sample, path })), ...bodies];
  });
  const distribution = distributionRoutes.flatMap(({ method, path }) =>
    ["team/app", "team/hidden"].flatMap((name) =>
      [live, blob].map((last) => ({
        method,
        path: path.replace("{name}", name).replace(/\{\w+\}/, last),
        body: null,
      })),
    ),
  );
  const mounts = ["", "&from=team/hidden"].map((from) => ({
    ...get(`/v2/team/app/blobs/uploads/?mount=${blob}${from}`),
    method: "POST",
  }));
  return [...management, ...distribution, ...mounts, get("/v2/_catalog?n=2")];
}

test("no route reveals a repository outside the limit, or whether it exists", () =>
  withRegistry(async (world) => {
    const { store, send } = world;
    await send({ method: "PUT", path: team, body: JSON.stringify(withBin) }, admin);
    const limit = ["app", "none"];
    const logins = [
      await makeLimitedUser(world, limit),
      await makeRobot(world, [...projectCatalogue], limit),
    ];
    const requests = allRequests(await makeTargets(world, world.team));
    const varying =
      /"(\w*token|issued_at|current_time|salt)":"[^"]*"|"proofs":\[[^\]]*\]|^generated: .*/gm;
    const tracesIn = (text: string) => traces.filter((trace) => text.toLowerCase().includes(trace));
    const walk = async (list: readonly SampleRequest[]) => {
      await drainOutbox(world);
      const seen: string[] = [];
      for (const request of list) {
        for (const login of logins) {
          const { status, headers, text } = await send(request, login);
          const asked = JSON.stringify(request);
          const shown = `${status} ${headers.get("x-total-count")} ${headers.get("link")} ${text}`;
          assert.ok(status !== 500 && status !== 429, `${asked}: ${shown}`);
          assert.deepEqual(
            tracesIn(shown).filter((trace) => !asked.includes(trace)),
            [],
            `${asked}: ${shown}`,
          );
          // A repeated change of the caller's own things may well have another result.
          if (request.method !== "GET" && tracesIn(asked).length === 0) continue;
          seen.push(`${asked}: ${shown.replace(varying, "")}`);
        }
      }
      return seen;
    };
    const reads = requests.filter(({ method }) => method === "GET");
    const changes = requests.filter(({ method }) => method !== "GET");
    const before = { changes: await walk(changes), reads: await walk(reads) };

    const asAdmin = async (method: string, path: string, body: string | null = null) => {
      const { status, text } = await send({ method, path, body }, admin);
      assert.ok(status < 300, text);
      return text;
    };
    for (const tag of ["hidden-tag", "hidden-old"]) {
      await pushScanned(store, `team/hidden:${tag}`, [finding("CVE-HIDDEN", "High", 8)]);
    }
    await pushImage(store, repository("team/hidden"), testImage("one"), ["hidden-copy"]);
    await asAdmin("POST", `/v2/team/hidden/blobs/uploads/?digest=${blob}`, "{}");
    await asAdmin("PUT", `${team}/repositories/hidden`, '{"description":"hidden"}');
    await asAdmin("DELETE", `${team}/repositories/hidden/artifacts/${deleted}`);

    const after = [...(await walk(reads)), ...(await walk(changes))];
    const expected = [...before.reads, ...before.changes];
    assert.deepEqual(
      after.flatMap((each, at) => (each === expected[at] ? [] : [expected[at], each])),
      [],
    );
    for (const path of [
      "/v2/_catalog",
      `${team}/repositories`,
      `${team}/artifacts`,
      `${team}/logs`,
      `${v2}/search?q=team`,
    ]) {
      assert.match(await asAdmin("GET", path), /team\/hidden/);
      for (const login of logins) assert.match((await send(get(path), login)).text, /team\/app/);
    }
    for (const path of [`${team}/trash`, `${v2}/security/affected?cve_id=cve-hidden`]) {
      assert.match(await asAdmin("GET", path), /team\/hidden/);
    }
  }));

test("a limit applies to tokens that were issued before it", () =>
  withRegistry(async ({ store, send, addUser, pass }) => {
    const { id: userId, authorization } = await addUser("ann", "developer");
    const json = async (request: SampleRequest) =>
      JSON.parse((await send(request, authorization)).text);
    const { token } = await json(
      get("/service/token?service=harbor-registry&scope=repository:team/app:pull"),
    );
    const path =
      routes.find(({ operation }) => operation === "sampanCreateAccessToken")?.path ?? "";
    const { secret } = await json({ method: "POST", path, body: '{"name":"laptop"}' });
    for (const [repositories, isAllowed] of [
      [["a*"], true],
      [["web"], false],
      [undefined, false],
      [[], true],
    ] as const) {
      value(await setMemberRole(store, { ...inTeam, userId, role: "guest", repositories }));
      pass(2 * revalidateMs);
      for (const login of [`Bearer ${token}`, basic("ann", secret)]) {
        assert.equal((await send(get("/v2/team/app/tags/list"), login)).status === 200, isAllowed);
      }
    }
  }));

/** Fills `team` with three repositories, and makes a user the administrator of `web/**`. */
async function addLead({ store, addUser, call }: Api) {
  for (const name of ["db", "web/a", "web/b"])
    await pushScanned(store, `team/${name}:v1`, [finding("CVE-1", "High", 8)]);
  const { id: userId, authorization } = await addUser("lead");
  const limitTo = async (...repositories: string[]) =>
    value(await setMemberRole(store, { ...inTeam, userId, role: "projectAdmin", repositories }));
  value(
    await addMember(store, { ...inTeam, userId, role: "projectAdmin", repositories: ["web/**"] }),
  );
  const headers = { "X-Scan-Data-Type": scanExportDataType };
  const ask = (what: string, body?: object) => call(what, { authorization, body, headers });
  return { userId, authorization, limitTo, ask };
}

check("a group's role and the user's own each keep their limit", async (api) => {
  const { ask, userId } = await addLead(api);
  const groupId = value(
    await createGroup(api.store, { type: "oidc", name: "readers", dn: "" }, inTeam),
  );
  value(await addMember(api.store, { ...inTeam, groupId, role: "guest", repositories: ["db"] }));
  const page = await ask(`GET ${team}/repositories?page=2&page_size=1`);
  assert.deepEqual([page.json[0].name, page.headers.get("x-total-count")], ["team/web/b", "2"]);
  await api.store.transact(async (transaction) => {
    const user = await findUserById(transaction, userId);
    assert.ok(user !== null);
    putUser(transaction, { ...user, groupIds: [groupId] });
  });
  assert.equal((await ask(`GET ${team}`)).json.repo_count, 3);
  assert.equal((await ask(`GET ${team}/repositories/db`)).status, 200);
  assert.equal((await ask(`DELETE ${team}/repositories/db`)).status, 403);
  assert.equal((await ask(`DELETE ${team}/repositories/web%252Fa`)).status, 200);
});

check("a limited caller manages only narrower robots, and a save keeps the limit", async (api) => {
  const { ask } = await addLead(api);
  const access = [{ resource: "repository", action: "pull" }];
  const robot = (name: string, repositories?: string[]) => ({
    name,
    level: "project",
    permissions: [{ kind: "project", namespace: "team", access, repositories }],
  });
  for (const wider of [undefined, [], ["**"], ["web/a", "db"]]) {
    assert.equal((await ask(`POST ${v2}/robots`, robot("own", wider))).status, 403);
  }
  const own = (await ask(`POST ${v2}/robots`, robot("own", ["web/a*"]))).json;
  const wide = (await api.call(`POST ${v2}/robots`, { body: robot("wide", ["db"]) })).json;
  assert.equal((await ask(`PATCH ${v2}/robots/${wide.id}`, {})).status, 403);
  assert.equal((await ask(`PUT ${v2}/robots/${wide.id}`, robot(wide.name, ["web/a"]))).status, 403);
  assert.equal((await ask(`PUT ${v2}/robots/${own.id}`, robot(own.name, []))).status, 403);
  assert.equal((await ask(`PATCH ${v2}/robots/${own.id}`, {})).status, 200);
  const listedAfter = async (repositories?: string[]) => {
    assert.equal(
      (await api.call(`PUT ${v2}/robots/${own.id}`, { body: robot(own.name, repositories) }))
        .status,
      200,
    );
    const { json } = await ask(`GET ${v2}/robots?q=Level=project,ProjectID=2`);
    return json.map(({ permissions }: { permissions: object }) => permissions);
  };
  assert.deepEqual(await listedAfter(), [robot("", ["web/a*"]).permissions]);
  assert.deepEqual(await listedAfter([]), []);
});

check(
  "a robot with a limit on its pulls can neither publish the project nor pass on more",
  async ({ call }) => {
    const grant = (resource: string, action: string, repositories?: string[]) => ({
      kind: "project",
      namespace: "team",
      access: [{ resource, action }],
      repositories,
    });
    const whole = [
      grant("project", "update"),
      grant("metadata", "update"),
      grant("robot", "create"),
    ];
    const body = {
      name: "mixed",
      level: "system",
      permissions: [...whole, grant("repository", "pull", ["app"])],
    };
    const { id, name, secret } = (await call(`POST ${v2}/robots`, { body })).json;
    const save = async (action: string) =>
      (
        await call(`PUT ${v2}/robots/${id}`, {
          body: { ...body, name, permissions: [...whole, grant("repository", action)] },
        })
      ).status;
    assert.deepEqual([await save("pull"), await save("push")], [200, 400]);
    const status = async (what: string, sent: object) =>
      (await call(what, { authorization: basic(name, secret), body: sent })).status;
    assert.equal(await status(`PUT ${team}`, { metadata: { public: "true" } }), 403);
    assert.equal(await status(`PUT ${team}/metadatas/public`, { public: "true" }), 403);
    const child = (limit: string) => ({
      name: "child",
      level: "project",
      duration: 1,
      permissions: [grant("repository", "pull", [limit])],
    });
    const publisher = { ...child(""), permissions: [grant("project", "update")] };
    assert.equal(await status(`POST ${v2}/robots`, publisher), 403);
    assert.equal(await status(`POST ${v2}/robots`, child("db")), 403);
    assert.equal(await status(`POST ${v2}/robots`, child("app")), 201);
  },
);

check(
  "an export has only the caller's repositories, and is closed by a narrower limit",
  async (api) => {
    const { ask, limitTo } = await addLead(api);
    const { id } = (await ask(`POST ${v2}/export/cve`, { projects: [2] })).json;
    while ((await ask(`GET ${v2}/export/cve/execution/${id}`)).json.status === "Running")
      await api.env.clock.sleep(10);
    const download = () => ask(`GET ${v2}/export/cve/download/${id}`);
    assert.deepEqual((await download()).text.match(/team\/[\w/]+/g), ["team/web/a", "team/web/b"]);
    await limitTo("web/a");
    assert.equal((await download()).status, 403);
  },
);

check("the recycle bin and the event stream have only the caller's repositories", async (api) => {
  const { ask, authorization } = await addLead(api);
  await api.call(`PUT ${team}`, { body: withBin });
  for (const name of ["db", "web%2Fa"]) await api.call(`DELETE ${team}/repositories/${name}`);
  value(await finishProjectDeletions(api.store, inTeam.project));
  const { id } = (await api.call(`GET ${team}/trash?repository=db`)).json[0];
  assert.equal((await ask(`GET ${team}/trash/entries/${id}`)).status, 404);
  assert.equal((await ask(`POST ${team}/trash/restore`, { id })).status, 404);
  const [own, ...others] = (await ask(`GET ${team}/trash`)).json;
  assert.deepEqual([own.repository, others], ["team/web/a", []]);
  const plan = await ask(`POST ${v2}/restores/plan`, { repository: "team/web/a" });
  assert.deepEqual([...new Set(plan.text.match(/team\/[\w/]+/g))], ["team/web/a"]);
  const job = await ask(`POST ${v2}/restores`, { repository: "team/web/a" });
  assert.equal((await ask(`GET ${v2}/restores/${job.json.id}`)).status, 200);
  await drainOutbox(api);
  for (const scope of [v2, team]) {
    const stream = await api.open(`${scope}/auditlog-exts/stream?after=0`, authorization);
    assert.equal((await stream.event()).resource, "team/web/a:v1");
    await stream.close();
  }
});
