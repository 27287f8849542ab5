// Counts what reading routes ask of the store while their lists grow. `npm run bench -- growth` finds
// the routes that need such a test.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { admin } from "./access/api/testing/api-world.ts";
import { type MatrixWorld, withRegistry } from "./access/api/testing/matrix-world.ts";
import { jobTasks, listSchedules, startExecution, withSnapshot } from "./base/index.ts";
import type { StoreCounts } from "./base/meta/testing/counting-store.ts";
import {
  blobBytes,
  pushImage,
  repository,
  testImage,
  value,
} from "./base/meta/testing/meta-world.ts";
import { addWork } from "./content/gc/work-queue.ts";
import { runOn } from "./content/running/testing/nodes.ts";
import { saveTrashSettings } from "./content/trash/period/period.store.ts";
import type { Message } from "./delivery/webhooks/formats.core.ts";
import { listPolicies } from "./delivery/webhooks/policies.store.ts";
import { enqueue } from "./delivery/webhooks/queues.store.ts";
import { openExecutions } from "./remote/replication/executions/executions.store.ts";
import { finding, pushScanned } from "./security/security-hub/testing/scanned.ts";

const [few, many] = [4, 24];

function createScene(world: MatrixWorld) {
  async function call(method: string, path: string, json?: object) {
    const body = json === undefined ? null : JSON.stringify(json);
    const answer = await world.send({ method, path: `/api/v2.0${path}`, body }, admin);
    assert.ok(answer.status < 300, `${method} ${path}: ${answer.text}`);
    const total = Number(answer.headers.get("x-total-count"));
    return { total, json: answer.text === "" ? null : JSON.parse(answer.text) };
  }
  const cost = (path: string) => call("GET", path).then(() => world.count(() => call("GET", path)));
  return {
    ...world,
    call,
    /** Returns the reads and keys that each item beyond the first few adds to each route. */
    async growth(paths: readonly string[], add: (at: number) => Promise<unknown>) {
      const costs: StoreCounts[] = [];
      for (let at = 1; at <= many; at++) {
        await add(at);
        if (at === few || at === many) for (const path of paths) costs.push(await cost(path));
      }
      return costs.splice(paths.length).map((large, at) => {
        const small = costs[at] ?? assert.fail();
        const keys = large.gets + large.rows - small.gets - small.rows;
        return { reads: (large.reads - small.reads) / (many - few), keys: keys / (many - few) };
      });
    },
  };
}

type Scene = ReturnType<typeof createScene>;
type Growth = Awaited<ReturnType<Scene["growth"]>>;

function check(name: string, body: (scene: Scene, t: TestContext) => Promise<void>): void {
  test(name, (t) => withRegistry((world) => body(createScene(world), t)));
}

const none = { reads: 0, keys: 0 };
const readsOf = (growth: Growth) => growth.map(({ reads }) => reads);

async function addDeleted({ store, call }: Scene, at: number) {
  value(await saveTrashSettings(store, { retentionMs: 3_600_000 }));
  const image = testImage(`old-${at}`, { layers: ["shared"] });
  await pushImage(store, repository("team/old"), image);
  await call("DELETE", `/projects/team/repositories/old/artifacts/${image.digest}`);
  return image;
}

check("the size of a recycle bin takes one read for each digest of its own", async (scene) => {
  const paths = ["/system/trash/status", "/projects/team/trash/status"];
  const growth = await scene.growth(paths, (at) => addDeleted(scene, at));
  // An entry has its own manifest and config. The shared layer adds a read or two in all.
  assert.deepEqual(readsOf(growth).map(Math.round), [2, 2]);
});

check("the running images of a recycle bin take no read for each entry", async (scene) => {
  const path = "/projects/team/trash/in-use?all=true";
  const running = await addDeleted(scene, 0);
  await runOn(scene, "node", [running]);
  assert.deepEqual(readsOf(await scene.growth([path], (at) => addDeleted(scene, at))), [0]);
  const { images } = (await scene.call("GET", path)).json;
  assert.deepEqual([images.length, images[0].digest], [1, running.digest]);
});

check("the bin finds a running image among many members of one entry", async (scene) => {
  const { store, call } = scene;
  const subject = testImage("subject");
  const referrers = Array.from({ length: many }, (_, at) => testImage(`note-${at}`, { subject }));
  for (const image of [subject, ...referrers])
    await pushImage(store, repository("team/old"), image);
  await addDeleted(scene, 0);
  await call("DELETE", `/projects/team/repositories/old/artifacts/${subject.digest}`);
  await runOn(scene, "node", referrers);
  assert.equal((await call("GET", "/projects/team/trash/in-use?all=true")).json.total, many);
});

check("a page of a webhook's deliveries reads only those deliveries", async (scene) => {
  const { store, call, growth, team } = scene;
  // No loop runs, so nothing is sent.
  const targets = ["a", "b"].map((name) => ({ type: "http", address: `https://${name}.invalid/` }));
  const body = { name: "hook", enabled: true, event_types: ["PUSH_ARTIFACT"], targets };
  await call("POST", "/projects/team/webhook/policies", body);
  const payload = { type: "PUSH_ARTIFACT", occur_at: 0, operator: "admin", event_data: {} };
  const message = { uuid: "", payload } as Message;
  const add = () =>
    store.transact(async (transaction) => {
      const [policy = assert.fail()] = await listPolicies(transaction, team.id);
      for (const target of policy.targets)
        await enqueue(transaction, { policy, target }, message, { trigger: "EVENT", nowMs: 0 });
    });
  const path = "/projects/team/webhook/policies/1/executions?page_size=3";
  const jobs = "/projects/team/webhook/jobs?policy_id=1&page_size=3";
  assert.deepEqual(await growth([path, jobs], add), [none, none]);
  for (const page of [1, 2, 16, 17]) {
    const sorted = await call("GET", `${path}&page=${page}&sort=-id`);
    assert.deepEqual(await call("GET", `${path}&page=${page}`), sorted);
  }
});

check("a page of robots, and the search for one name, read only those robots", async (scene) => {
  const { call, growth, team } = scene;
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "team", access }];
  const path = `/robots?page_size=3&q=Level=project,ProjectID=${team.id}`;
  const add = (at: number) =>
    call("POST", "/robots", { name: `ci-${at}`, level: "project", permissions });
  assert.deepEqual(await growth([path, `${path},name=team%2Bci-2`], add), [none, none]);
  for (const query of ["page=2", "page=9", "page=999999999999"]) {
    assert.deepEqual(
      await call("GET", `${path}&${query}`),
      await call("GET", `${path}&${query}&sort=name`),
    );
  }
  const totals = [];
  for (const name of ["team%2Bci-2", "ci-2", "other%2Bci-2", "%00"])
    totals.push((await call("GET", `${path},name=${name}`)).total);
  assert.deepEqual(totals, [1, 0, 0, 0]);
  assert.equal((await call("GET", path.replace("=3", "=0"))).json.length, many);
});

check("the matches of a rule take one read for neighbouring repositories", async (scene) => {
  const { store, call, growth } = scene;
  const paths = ["/projects/team/rule-matches", "/replication/rule-matches"];
  const add = (at: number) =>
    pushImage(store, repository(`team/app-${at}`), testImage("one"), ["a", "b"]);
  assert.deepEqual(readsOf(await growth(paths, add)), [0, 0]);
  const { json } = await call("GET", `${paths[0]}?repositories=*2&tags=a`);
  assert.deepEqual([json.repositories, json.tags, json.complete], [3, 3, true]);
});

check("the reserved names take no read for each project", async ({ call, growth }) => {
  const add = (at: number) => call("POST", "/projects", { project_name: `project-${at}` });
  assert.deepEqual(readsOf(await growth(["/reserved-names"], add)), [0]);
});

async function addRegistry({ call }: Scene, t: TestContext): Promise<void> {
  const server = createServer((_, response) => response.end("{}"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await call("POST", "/registries", { name: "other", type: "docker-registry", url });
}

/** Compares some pages of three items with the whole list. */
async function assertPages(
  { call }: Scene,
  path: string,
  whole: readonly unknown[],
): Promise<void> {
  assert.ok(whole.length >= many);
  for (const page of [1, 2, 8, 9, 999_999_999_999]) {
    const json = whole.slice(3 * (page - 1), 3 * page);
    assert.deepEqual(await call("GET", `${path}&page=${page}`), { total: whole.length, json });
  }
}

check("a page of schedules or of a policy's executions reads only those", async (scene, t) => {
  const { call, growth, store } = scene;
  await addRegistry(scene, t);
  async function add(id: number): Promise<void> {
    const trigger = { type: "scheduled", trigger_settings: { cron: "0 0 0 1 1 *" } };
    const policy = { name: `policy-${id}`, enabled: true, dest_registry: { id: 1 }, trigger };
    await call("POST", "/replication/policies", policy);
    await call("POST", "/replication/executions", { policy_id: 1 });
    await store.transact(async (transaction) => {
      // Only 20 may be in progress.
      openExecutions.delete(transaction, { policy: 1, execution: id });
    });
  }
  const [schedules, executions] = [
    "/schedules?page_size=3",
    "/replication/executions?page_size=3&policy_id=1",
  ];
  assert.deepEqual(await growth([schedules, executions], add), [none, none]);
  await assertPages(
    scene,
    executions,
    (await call("GET", "/replication/executions?page_size=0")).json,
  );
  const { json: all } = await call("GET", "/schedules?page_size=0");
  const stored = await withSnapshot(store, listSchedules);
  assert.deepEqual(
    all.map(({ id }: { id: number }) => id),
    stored.map(({ id }) => id),
  );
  await assertPages(scene, schedules, all);
  assert.equal((await call("GET", "/replication/executions?policy_id=999")).total, 0);
});

async function addJob({ store }: Scene, id: number): Promise<void> {
  const tasks = [{ kind: "TEST", parameters: {} }];
  const request = { vendor: { type: "TEST", id }, attributes: {}, tasks, actor: "admin", nowMs: 0 };
  value(await startExecution(store, { ...request, trigger: "MANUAL" }));
}

check(
  "a page of jobs reads only the newest of them, which a filtered page has too",
  async (scene) => {
    const path = "/jobservice/jobs?page_size=3";
    assert.deepEqual(await scene.growth([path], (at) => addJob(scene, at)), [none]);
    const { json: whole } = await scene.call("GET", "/jobservice/jobs?page_size=0&job_type=test");
    await assertPages(scene, path, whole);
  },
);

check(
  "the list of jobs ends after the newest thousand, across gaps in their IDs",
  async (scene) => {
    await addJob(scene, 1);
    await scene.store.transact(async (transaction) => {
      const task = (await jobTasks.get(transaction, 1)) ?? assert.fail();
      for (let id = 100; id <= 120_000; id += 100) jobTasks.put(transaction, id, { ...task, id });
    });
    for (const page of [1, 334, 335]) {
      const path = `/jobservice/jobs?page_size=3&page=${page}`;
      const found = await scene.call("GET", path);
      assert.equal(found.total, 1_000);
      assert.deepEqual(found, await scene.call("GET", `${path}&job_type=test`));
    }
  },
);

check("members take no read for the roles that they do not have", async ({ call, growth }) => {
  const members = "/projects/team/members";
  await call("POST", members, { role_id: 2, member_user: { username: "admin" } });
  const [{ id }] = (await call("GET", members)).json;
  const permissions = ["repository:pull"];
  const add = (at: number) => call("POST", "/roles", { name: `role-${at}`, permissions });
  assert.deepEqual(await growth([members, `${members}/${id}`], add), [none, none]);
});

check(
  "a replication policy adds one read to the queues, and none to the executions",
  async (scene, t) => {
    const { call, growth } = scene;
    await addRegistry(scene, t);
    async function add(id: number): Promise<void> {
      const policy = { name: `policy-${id}`, enabled: true, dest_registry: { id: 1 } };
      await call("POST", "/replication/policies", { ...policy, trigger: { type: "manual" } });
      if (id <= few) await call("POST", "/replication/executions", { policy_id: id });
    }
    assert.deepEqual(
      readsOf(await growth(["/jobservice/queues", "/replication/executions"], add)),
      [1, 0],
    );
    const totals = [];
    for (const query of ["", "policy_id=2", `policy_id=${many}`])
      totals.push((await call("GET", `/replication/executions?${query}`)).total);
    assert.deepEqual(totals, [few, 1, 0]);
  },
);

check("concurrent reports of one running image repeat no transaction", async ({ call, count }) => {
  const [first, second] = [testImage("first").digest, testImage("second").digest];
  const nodes = Array.from({ length: many }, (_, at) => at);
  function report(node: string, digest: string) {
    const images = [{ digest, name: "app:1", count: 1, containers: [] }];
    const reports = [{ node, name: node, since: null, state: "one", images }];
    return call("POST", "/running/reports", { reports });
  }
  await report("earlier", testImage("earlier").digest);
  const inTurn = await count(async () => {
    for (const at of nodes) await report(`a-${at}`, first);
  });
  const together = await count(() => Promise.all(nodes.map((at) => report(`b-${at}`, second))));
  assert.ok(inTurn.writes > many);
  assert.equal(together.writes, inTurn.writes);
  assert.equal((await call("GET", `/running/images/${second}`)).json.nodes, many);
});

check("a page of labels reads the names, and only the records of the page", async (scene) => {
  const { call, growth } = scene;
  const path = "/labels?scope=g&page_size=3";
  const add = (at: number) => call("POST", "/labels", { name: `label-${many - at}`, scope: "g" });
  assert.deepEqual(await growth([path], add), [{ reads: 0, keys: 1 }]);
  await assertPages(scene, path, (await call("GET", "/labels?scope=g&page_size=0&sort=id")).json);
});

const addProject = ({ call }: Scene, at: number, metadata = {}) =>
  call("POST", "/projects", { project_name: `project-${at}`, metadata });

check("an administrator's search and a digest's nodes read no other project", async (scene) => {
  const { call, growth } = scene;
  await runOn(scene, "node", [testImage("one")]);
  const paths = ["/search?q=team", `/running/images/${testImage("one").digest}`];
  assert.deepEqual(await growth(paths, (at) => addProject(scene, at)), [none, none]);
  const { project, repository } = (await call("GET", "/search?q=app")).json;
  const parents = repository.map(({ project_name }: { project_name: string }) => project_name);
  assert.deepEqual([project, parents], [[], ["library", "team"]]);
  assert.equal((await call("GET", "/search?q=project-2")).json.project.length, 6);
});

check("an administrator's statistics read no private project", async (scene) => {
  await addProject(scene, 0, { internal: "true" });
  const cost = async () => {
    await scene.call("GET", "/statistics");
    return scene.count(() => scene.call("GET", "/statistics"));
  };
  const before = await cost();
  for (let at = 1; at <= many; at++) await addProject(scene, at);
  const after = await cost();
  // Either request may also have summed the storage, which has far fewer blobs.
  assert.ok(after.gets + after.rows - before.gets - before.rows < many / 2);
  const { total_storage_consumption: _, ...counts } = (await scene.call("GET", "/statistics")).json;
  assert.deepEqual(counts, {
    public_project_count: 1,
    public_repo_count: 1,
    private_project_count: many + 2,
    private_repo_count: 1,
    total_project_count: many + 3,
    total_repo_count: 2,
  });
});

check("a page of quotas reads the projects, and only the quotas of the page", async (scene) => {
  const path = "/quotas?name=project&page_size=3&sort=-name";
  const growth = await scene.growth([path], (at) => addProject(scene, at));
  assert.deepEqual(growth, [{ reads: 0, keys: 1 }]);
  const { json: whole } = await scene.call(
    "GET",
    "/quotas?name=project&page_size=0&sort=-name,used.storage",
  );
  await assertPages(scene, path, whole);
});

check("a search of findings takes no read for each project", async (scene) => {
  async function add(at: number): Promise<void> {
    await addProject(scene, at);
    await pushScanned(scene.store, `project-${at}/app:v1`, [finding("CVE-2099-1", "High", 7)]);
  }
  const path = "/security/vul?page_size=3";
  assert.deepEqual(readsOf(await scene.growth([path], add)), [0]);
  const { project_id: id } = (await scene.call("GET", "/projects/project-1")).json;
  const { total, json } = await scene.call("GET", path);
  assert.deepEqual([total, json[0].project_id], [many, id]);
});

check("searches take no read for each manifest without a scan", async ({ store, call, growth }) => {
  const paths = ["/security/unscanned?project=team", "/security/packages?project=team&name=curl"];
  const add = (at: number) => pushImage(store, repository("team/app"), testImage(`new-${at}`));
  assert.deepEqual(readsOf(await growth(paths, add)), [0, 0]);
  const [unscanned, packages] = await Promise.all(paths.map((path) => call("GET", path)));
  assert.deepEqual(
    [unscanned?.json.count, packages?.json.images.not_scanned],
    [many + 1, many + 1],
  );
});

check("the status of garbage collection takes no read for each row", async (scene) => {
  const { store, call, growth } = scene;
  const [digest = assert.fail()] = testImage("one").blobs;
  const before = (await call("GET", "/system/gc/status")).json.condemned;
  const add = () =>
    store.transact(async (transaction) => {
      addWork(transaction, "condemned", { atMs: 1, items: [{ kind: "blob", digest }] });
    });
  assert.deepEqual(readsOf(await growth(["/system/gc/status"], add)), [0]);
  const { blobs, bytes } = (await call("GET", "/system/gc/status")).json.condemned;
  assert.deepEqual([blobs - before.blobs, bytes - before.bytes], [many, many * blobBytes]);
});

async function addUser({ call }: Scene, username: string): Promise<void> {
  const email = `${username}@example.com`;
  await call("POST", "/users", { username, email, realname: "A", password: "Secret-word-1" });
}

check("one member is found by ID or name without reading the others", async (scene) => {
  const { call, growth } = scene;
  const members = "/projects/team/members";
  async function add(at: number): Promise<void> {
    await addUser(scene, `user-${at}`);
    await call("POST", members, { role_id: 2, member_user: { username: `user-${at}` } });
  }
  await add(0);
  const named = `${members}?entityname=user-0`;
  const [member] = (await call("GET", named)).json;
  assert.deepEqual(await growth([named, `${members}/${member.id}`], add), [none, none]);
  assert.deepEqual((await call("GET", `${members}/${member.id}`)).json, member);
  for (const name of ["User-0", "user", "admin", "%00"])
    assert.equal((await call("GET", `${members}?entityname=${name}`)).total, 0, name);
});

check("a search of users reads the names, and only the users of the page", async (scene) => {
  const path = "/users?page_size=3&q=username=~sEr-";
  const add = (at: number) => addUser(scene, `${at % 2 === 0 ? "user" : "USER"}-${at}`);
  assert.deepEqual(await scene.growth([path], add), [{ reads: 0, keys: 1 }]);
  const { json: whole } = await scene.call(
    "GET",
    "/users?page_size=0&q=username=~sEr-,deleted=false",
  );
  await assertPages(scene, path, whole);
});

check("a page of webhooks reads only the queues of that page", async ({ call, growth }) => {
  const path = "/projects/team/webhook/policies";
  const targets = [{ type: "http", address: "https://hook.invalid/" }];
  const add = (at: number) =>
    call("POST", path, {
      name: `hook-${at}`,
      enabled: true,
      event_types: ["PUSH_ARTIFACT"],
      targets,
    });
  assert.deepEqual(
    readsOf(await growth([`${path}?page_size=3`, `${path}?q=name=hook-1`], add)),
    [0, 0],
  );
});

check("the health checks take no read for each repository or schedule", async (scene) => {
  async function add(at: number): Promise<void> {
    await addProject(scene, at);
    await pushImage(scene.store, repository(`project-${at}/app`), testImage("one"));
    const { project_id: ref } = (await scene.call("GET", `/projects/project-${at}`)).json;
    const trigger = { kind: "Schedule", settings: { cron: "0 0 0 1 1 *" } };
    const scope = { level: "project", ref };
    await scene.call("POST", "/retentions", { algorithm: "or", rules: [], trigger, scope });
  }
  const [growth] = await scene.growth(["/system/health?refresh=true"], add);
  // Some checks read a record only now and then.
  assert.ok(growth !== undefined && growth.reads < 0.5);
});
