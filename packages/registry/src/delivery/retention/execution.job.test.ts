import assert from "node:assert/strict";
import test from "node:test";
import { strictStorm } from "@sampan/kv/txn/strict";
import { outboxRows } from "../../base/events/tables.ts";
import { listExecutions, stopExecution } from "../../base/jobs/executions.ts";
import { type JobWorld, withJobs } from "../../base/jobs/testing/job-world.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  type MetaWorld,
  overlapped,
  repository,
  type TestManifest,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { changeSystemPolicy } from "../../base/settings/policies/policy.store.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import {
  addArtifactLabel,
  removeArtifactLabel,
} from "../../content/labels/artifact-labels.store.ts";
import { createLabel } from "../../content/labels/labels.store.ts";
import { countArtifacts } from "../../content/manifests/push-times.ts";
import { addPulls } from "../../content/pulls/pulls.store.ts";
import { deleteRepository } from "../../content/repositories/repository-deletion.store.ts";
import { listTagsOf } from "../../content/tags/tags.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { createRetentionFeature } from "./feature.ts";
import { createProjectCleanup, startRun } from "./policies.ts";
import { type Counts, findPolicy, pageTasks, vendorOf } from "./records.store.ts";
import { parseRules } from "./rules.api.ts";
import {
  dayMs,
  exists,
  library,
  pushAt,
  ruleOf,
  runPolicy,
  setPolicy,
} from "./testing/retention-world.ts";

const app = repository("library/app");
const old = testImage("old");
const pulledToday = [ruleOf("nDaysSinceLastPull", 1)];

function push({ env, calm }: MetaWorld, image: TestManifest, tags: string[], daysAgo = 0) {
  return pushAt(calm, image, { repository: app, tags, nowMs: env.clock.now() - daysAgo * dayMs });
}

async function pull({ env, calm }: MetaWorld): Promise<void> {
  const pulledMs = new Map([[old.digest, env.clock.now()]]);
  value(await addPulls(calm, [{ repository: app, count: 1, pulledMs }]));
}

/** Runs the policy, and runs `race` between the body and the commit of its first deletion. */
function runWithRace(meta: MetaWorld, race: () => Promise<void>) {
  const racing = overlapped(meta.store, race);
  let flushes = 0;
  // The run flushes pulls before it evaluates, and again before each deletion.
  const flushPulls = async () => {
    flushes += 1;
  };
  const transact: typeof racing.transact = (body) =>
    flushes < 2 ? meta.store.transact(body) : racing.transact(body);
  return runPolicy(meta.env, { store: { ...racing, transact }, flushPulls });
}

const races: Record<string, (meta: MetaWorld) => Promise<void>> = {
  "gets a new tag": (meta) => push(meta, old, ["new"]),
  "is pushed again by digest": (meta) => push(meta, old, []),
  "becomes the child of an index": (meta) => push(meta, testIndex([old]), ["index"]),
  "is pulled": pull,
};
for (const [name, race] of Object.entries(races)) {
  test(`an artifact stays if it ${name} while it is being deleted`, () =>
    withMeta({}, async (meta) => {
      await push(meta, old, ["v1"], 5);
      await setPolicy(meta, pulledToday);
      const counts = await runWithRace(meta, () => race(meta));
      assert.deepEqual([counts?.total, counts?.retained, counts?.freedBytes], [1, 1, 0]);
      assert.ok(await exists(meta.calm, app, old));
    }));
}

for (const unit of ["artifact", "tag"] as const) {
  for (const field of ["labels", "exclude_labels"]) {
    test(`the ${unit} stays if it comes to match ${field} while it is being deleted`, () =>
      withMeta({}, async (meta) => {
        await push(meta, old, unit === "tag" ? ["v1", "pr-1"] : ["pr-1"], 5);
        const by = { actor: "ann", nowMs: 0 };
        const label = value(
          await createLabel(meta.calm, {
            ...by,
            name: "x",
            description: "",
            color: "",
            project: null,
          }),
        );
        const assignment = { ...by, repository: app, digest: old.digest, labelId: label.id };
        if (field !== "labels") value(await addArtifactLabel(meta.calm, assignment));
        const rules = [
          ruleOf("always", 0, { tags: "v*" }),
          { ...ruleOf("always", 0), [field]: ["x"] },
        ];
        await setPolicy(meta, [...pulledToday, ...rules], { unit });
        const change = field === "labels" ? addArtifactLabel : removeArtifactLabel;
        let hasRaced = false;
        const counts = await runWithRace(meta, async () => {
          hasRaced = (await change(meta.calm, assignment)).ok;
        });
        assert.deepEqual([hasRaced, counts?.deletedTags], [true, 0]);
      }));
  }
}

test("a minimum retains whole artifacts, and deletes nothing where no rule applies", () =>
  withMeta({}, async (meta) => {
    const images = [old, testImage("newer"), testImage("newest")];
    const other = repository("library/other");
    for (const [at, image] of images.entries()) {
      await push(meta, image, [`a${at}`, `b${at}`], 5 - at);
      await pushAt(meta.calm, image, { repository: other, tags: [`a${at}`], nowMs: at + 1 });
    }
    await setPolicy(meta, [ruleOf("latestPushedK", 1, { repositories: "app" })], { unit: "tag" });
    const retention = value(parseRules([ruleOf("latestPushedK", 2)]));
    value(
      await changeSystemPolicy(meta.calm, "minimums", { retention }, { actor: "admin", nowMs: 0 }),
    );
    const counts = await runPolicy(meta.env, { store: meta.calm });
    assert.deepEqual([counts?.deletedArtifacts, counts?.deletedTags], [1, 2]);
    assert.deepEqual(
      [await exists(meta.calm, app, old), await exists(meta.calm, other, old)],
      [false, true],
    );
  }));

test("a tag stays if its artifact is pulled while the tag is being deleted", () =>
  withMeta({}, async (meta) => {
    await push(meta, old, ["v1", "pr-1"], 5);
    await setPolicy(meta, [...pulledToday, ruleOf("always", 0, { tags: "v*" })], { unit: "tag" });
    assert.equal((await runWithRace(meta, () => pull(meta)))?.deletedTags, 0);
    const tags = await meta.read((at) => listTagsOf(at, app, { digest: old.digest, limit: 9 }));
    assert.deepEqual(tags, ["pr-1", "v1"]);
  }));

test("a pull of a child counts for the indexes that listed it then", () =>
  withMeta({}, async (meta) => {
    const other = testImage("other");
    const [earlier, later] = [testIndex([old]), testIndex([old, other])];
    for (const child of [old, other]) await push(meta, child, [], 5);
    await push(meta, earlier, ["v1"], 5);
    await pull(meta);
    await meta.env.clock.sleep(1_000);
    await push(meta, later, ["v2"]);
    await setPolicy(meta, pulledToday);
    await runPolicy(meta.env, { store: meta.store });
    const left = [earlier, old, later].map((each) => exists(meta.calm, app, each));
    assert.deepEqual(await Promise.all(left), [true, true, false]);
  }));

for (const unit of ["artifact", "tag"] as const) {
  test(`an index keeps its ${unit} if a child is pulled during the deletion`, () =>
    withMeta({}, async (meta) => {
      await push(meta, old, [], 5);
      await push(meta, testIndex([old]), unit === "tag" ? ["v1", "pr-1"] : ["pr-1"], 5);
      await setPolicy(meta, [...pulledToday, ruleOf("always", 0, { tags: "v*" })], { unit });
      assert.equal((await runWithRace(meta, () => pull(meta)))?.deletedTags, 0);
    }));
}

test("a child that was just pushed again outlives its old index", () =>
  withMeta({}, async (meta) => {
    const other = testImage("other");
    for (const child of [old, other]) await push(meta, child, [], 5);
    await push(meta, testIndex([old, other]), ["v1"], 5);
    await push(meta, old, []);
    await setPolicy(meta, pulledToday);
    await runPolicy(meta.env, { store: meta.store, graceMs: 60_000 });
    assert.deepEqual(
      [await exists(meta.calm, app, old), await exists(meta.calm, app, other)],
      [true, false],
    );
  }));

test("an artifact with more tags than one transaction holds is deleted whole", () =>
  withMeta({}, async (meta) => {
    for (let batch = 0; batch < 30; batch += 1) {
      const tags = Array.from({ length: 10 }, (_, index) => `v${batch}.${index}`);
      await push(meta, old, tags, 5);
    }
    await setPolicy(meta, pulledToday);
    assert.equal((await runPolicy(meta.env, { store: meta.store }))?.deletedTags, 300);
    assert.equal(await exists(meta.calm, app, old), false);
  }));

const endings: Record<string, (meta: MetaWorld) => Promise<unknown>> = {
  "registry is read-only": ({ calm }) =>
    changeConfiguration(calm, { change: { read_only: true }, actor: "ann", nowMs: 0 }),
  "policy was changed": (meta) => setPolicy(meta, [ruleOf("always", 0)]),
};
for (const [reason, change] of Object.entries(endings)) {
  test(`a run ends before its next deletion when the ${reason}`, () =>
    withMeta({}, async (meta) => {
      await pushMany(meta, 3);
      await setPolicy(meta, pulledToday);
      await assert.rejects(
        runWithRace(meta, async () => void (await change(meta))),
        new RegExp(reason),
      );
      assert.equal(await meta.read((reader) => countArtifacts(reader, app)), 2);
    }));
}

async function pushMany(meta: MetaWorld, count: number): Promise<void> {
  for (let index = 0; index < count; index += 1) {
    await push(meta, testImage(`${index}`, { layers: [] }), [`v${index}`], count - index);
  }
}

test("a repository that is evaluated in parts keeps the newest of each part", () =>
  withMeta({}, async (meta) => {
    await pushMany(meta, 110);
    await setPolicy(meta, [ruleOf("latestPushedK", 2)]);
    const counts = await runPolicy(meta.env, { store: meta.store, isDryRun: true, partSizeMax: 1 });
    assert.deepEqual([counts?.total, counts?.retained], [110, 4]);
    // The two pages of one part are ranked together.
    const whole = await runPolicy(meta.env, { store: meta.store, isDryRun: true });
    assert.deepEqual([whole?.total, whole?.retained, whole?.deletedTags], [110, 2, 108]);
  }));

function startWorker(world: JobWorld) {
  const { env, store } = world;
  const [kind = {}] =
    createRetentionFeature(
      env,
      {
        store,
        flushPulls: async () => {},
        localRepository: () => assert.fail(),
        connect: () => assert.fail(),
      },
      { graceMs: 0 },
    ).jobKinds ?? [];
  return world.start("one", { kind });
}

async function eventsOf({ read }: MetaWorld) {
  const rows = await read((reader) => reader.scan(outboxRows.range(), { limit: 1_000 }));
  const events = rows.map(({ value }) => outboxRows.decode(value));
  return events.filter((event) => event.type === "retention.finished");
}

const executionsOf = ({ read }: MetaWorld) => read((reader) => listExecutions(reader, vendorOf(1)));
const artifactsOf = ({ read }: MetaWorld) => read((reader) => countArtifacts(reader, app));

test("a run whose process is killed is finished after the restart", () =>
  withJobs({}, async (world) => {
    await pushMany(world, 8);
    await setPolicy(world, [ruleOf("latestPushedK", 2)]);
    const id = value(await startRun(world.calm, { id: 1, isDryRun: false }, world.by()));
    // The process dies when it is about to make its fourth deletion.
    let isDead = false;
    const transact: typeof world.store.transact = async (body) => {
      isDead ||= (await artifactsOf(world)) === 5;
      return isDead ? new Promise(() => undefined) : world.store.transact(body);
    };
    const dying = { ...overlapped(world.store, async () => {}), transact };
    const first = startWorker({ ...world, store: dying });
    while (!isDead) await world.pass(0.1);
    first.kill();
    startWorker(world);
    await world.pass(30);

    assert.equal((await world.find(id)).status, "Success");
    assert.equal(await artifactsOf(world), 2);
    assert.ok(await exists(world.calm, app, testImage("7", { layers: [] })));
    assert.deepEqual(await world.read(brokenInvariants), []);
    const events = await eventsOf(world);
    assert.deepEqual(
      events.map(({ status }) => status),
      ["Stopped", "Success"],
    );
    assert.equal(events[1]?.deleted.length, 3);
  }));

test("a stopped run keeps the rest, and reports what it deleted", () =>
  withJobs({}, async (world) => {
    await pushMany(world, 8);
    await setPolicy(world, pulledToday);
    const id = value(await startRun(world.calm, { id: 1, isDryRun: false }, world.by()));
    const deps = {
      store: world.store,
      flushPulls: () => world.pass(1),
      connect: () => assert.fail(),
      localRepository: () => assert.fail(),
    };
    const [kind = {}] = createRetentionFeature(world.env, deps, { graceMs: 0 }).jobKinds ?? [];
    world.start("one", { kind });
    while ((await artifactsOf(world)) === 8) await world.pass(0.1);
    value(await stopExecution(world.calm, id, world.by()));
    await world.pass(20);
    const { status, attributes } = await world.find(id);
    const left = await artifactsOf(world);
    assert.ok(left > 0);
    assert.deepEqual([status, (attributes["counts"] as Counts).retained], ["Stopped", left]);
    assert.equal((await eventsOf(world))[0]?.deleted.length, 8 - left);
  }));

test("a schedule runs the policy, and only the newest executions keep their tasks", () =>
  withJobs({}, async (world) => {
    await pushMany(world, 2);
    const minute = new Date(world.env.clock.now() + 70_000).getUTCMinutes();
    await setPolicy(world, [ruleOf("latestPushedK", 1)], { cron: `0 ${minute} * * * *` });
    startWorker(world);
    while ((await executionsOf(world))[0]?.status !== "Success") await world.pass(10);
    const [first] = await executionsOf(world);
    assert.deepEqual([first?.trigger, await artifactsOf(world)], ["SCHEDULE", 1]);
    const of = { policy: 1, execution: first?.id ?? 0 };
    const tasks = () => world.read((reader) => pageTasks(reader, of, { skip: 0, limit: 1 }));
    assert.equal((await tasks()).total, 1);
    for (let runs = 0; runs < 21; runs += 1) {
      const id = value(await startRun(world.calm, { id: 1, isDryRun: true }, world.by()));
      while ((await world.find(id)).status === "Running") await world.pass(1);
    }
    await world.pass(5);
    assert.deepEqual([(await executionsOf(world)).length, (await tasks()).total], [20, 0]);
    assert.equal((await eventsOf(world)).length, 1);
  }));

test("a run deletes nothing in a new project that has taken its project's name", () =>
  withMeta({}, async (meta) => {
    const { env, calm } = meta;
    await push(meta, old, ["v1"], 5);
    await setPolicy(meta, pulledToday);
    let isReplaced = false;
    // The run has listed the repository, and is about to evaluate it.
    const flushPulls = async () => {
      if (isReplaced) return;
      isReplaced = true;
      const by = { actor: "ann", nowMs: env.clock.now() };
      value(await deleteRepository(calm, { ...by, repository: app }));
      value(await deleteProject(env, calm, { name: library, actor: "ann" }));
      value(await createProject(calm, { ...by, name: library, public: false }));
      await push(meta, old, ["v1"], 5);
    };
    await assert.rejects(runPolicy(env, { store: calm, flushPulls }), /project was deleted/);
    assert.ok(await exists(calm, app, old));
  }));

test("a policy is deleted after its project", () =>
  withMeta({}, async (meta) => {
    const { env, calm } = meta;
    await setPolicy(meta, pulledToday);
    value(await deleteProject(env, calm, { name: library, actor: "ann" }));
    await assert.rejects(runPolicy(env, { store: calm }), /project was deleted/);
    const event = {
      type: "project.deleted",
      project: library,
      actor: "ann",
      occurredMs: 0,
      seq: 1,
    } as const;
    await calm.transact((transaction) => createProjectCleanup(env).handle(transaction, [event]));
    assert.equal(await meta.read((reader) => findPolicy(reader, 1)), null);
  }));

test("runs on a store that keeps failing delete only what no rule retains", () =>
  withJobs({ rates: strictStorm }, async (world) => {
    await pushMany(world, 12);
    await setPolicy(world, [ruleOf("latestPushedK", 1)]);
    startWorker(world);
    while ((await artifactsOf(world)) > 1) {
      await startRun(world.calm, { id: 1, isDryRun: false }, world.by());
      await world.pass(10);
    }
    assert.ok(await exists(world.calm, app, testImage("11", { layers: [] })));
    assert.deepEqual(await world.read(brokenInvariants), []);
  }));
