import assert from "node:assert/strict";
import test from "node:test";
import type { HealthCheck, Severity } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { overriding } from "../../base/blobs/overriding.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { type MetaWorld, value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { listCheckRecords } from "./findings.store.ts";
import { RegistryHealth } from "./health.job.ts";
import { changeMute } from "./mutes.store.ts";

/** `faults` has the severity of `backup`, which all registries share, and of each one's disk. */
function createScene(meta: MetaWorld) {
  const faults = new Map<string, Severity>();
  const webhook = { exists: true };
  const checkOf = (name: string, fault: string): HealthCheck => ({
    name,
    severity: "error",
    description: "",
    remedy: "",
    isLocal: name === "disk",
    run: () =>
      faults.has(fault)
        ? [{ object: "x", message: "Broken.", remedy: "Fix it.", severity: faults.get(fault) }]
        : [],
  });
  function start(instance: string, store: Store = meta.store) {
    const checks = [checkOf("backup", "backup"), checkOf("disk", instance)];
    const deps = { store, checks, hasSubscribers: async () => webhook.exists };
    return new RegistryHealth(meta.env, deps, { instance, instanceName: instance });
  }
  async function announced() {
    const rows = await meta.read((reader) => reader.scan(outboxRows.range(), { limit: 100 }));
    return rows
      .map((row) => outboxRows.decode(row.value))
      .flatMap((it) => (it.type === "managed" && it.finding ? `${it.operation} ${it.name}` : []));
  }
  return { ...meta, clock: meta.env.clock, faults, webhook, start, announced };
}

function check(name: string, body: (scene: ReturnType<typeof createScene>) => Promise<void>) {
  test(name, () => withMeta({}, (meta) => body(createScene(meta))));
}

async function shown(health: RegistryHealth, which: "all" | "due" | "found" = "all") {
  const { findings } = await health.report(which);
  return findings.filter(({ mute }) => !mute).map((it) => `${it.check}@${it.registry ?? "all"}`);
}

check("any registry reports all findings, and each change is announced once", async (scene) => {
  const [a, b] = [scene.start("a"), scene.start("b")];
  scene.faults.set("backup", "error").set("a", "warning");
  await Promise.all([shown(a), shown(b)]);
  assert.deepEqual(await shown(b), ["backup@all", "disk@a"]);
  scene.faults.clear();
  assert.deepEqual(await shown(a), []);
  assert.deepEqual(await shown(b, "due"), [], "a cached result brings nothing back");
  const events = ["delete backup", "delete disk", "warn backup", "warn disk"];
  assert.deepEqual((await scene.announced()).sort(), events);
  assert.deepEqual(await scene.read(listCheckRecords), []);
});

check("a reader sees a fix before the check is due, on any registry", async (scene) => {
  const [a, b] = [scene.start("a"), scene.start("b")];
  await shown(b);
  scene.faults.set("backup", "error").set("a", "error");
  const checkedMs = scene.clock.now();
  await shown(a);
  await shown(b, "due");
  scene.faults.clear();
  await scene.clock.sleep(1_000);
  const { findings } = await a.report("found");
  assert.deepEqual(
    findings.map((each) => each.checkedMs),
    [checkedMs, checkedMs],
  );
  await scene.clock.sleep(5_000);
  assert.deepEqual(await shown(a, "due"), ["backup@all", "disk@a"]);
  assert.deepEqual(await shown(b, "found"), ["disk@a"]);
  assert.deepEqual(await shown(a, "found"), []);
});

check("a registry's findings survive its restart, and end after it is gone", async (scene) => {
  scene.faults.set("a", "error");
  const sinceMs = (await scene.start("a").report("all")).findings[0]?.sinceMs;
  const [a, b] = [scene.start("a"), scene.start("b")];
  for (let minute = 0; minute < 10; minute += 1) {
    await scene.clock.sleep(60_000);
    assert.equal((await a.report("due")).findings[0]?.sinceMs, sinceMs);
    assert.deepEqual(await shown(b), ["disk@a"]);
  }
  await scene.clock.sleep(301_000);
  assert.deepEqual(await shown(b), []);
  assert.deepEqual(await scene.announced(), ["warn disk", "delete disk"]);
});

check("a mute ends at its time, or when the warning becomes an error", async (scene) => {
  const a = scene.start("a");
  const nowMs = scene.clock.now();
  const mute = { severity: "warning", untilMs: nowMs + 60_000, reason: "ordered" } as const;
  for (const check of ["backup", "disk"])
    value(await changeMute(scene.store, { check, object: null, mute, actor: "admin", nowMs }));
  scene.faults.set("backup", "warning").set("a", "warning");
  assert.deepEqual([await shown(a), await scene.announced()], [[], []]);
  scene.faults.set("a", "error");
  assert.deepEqual(await shown(a), ["disk@a"]);
  await scene.clock.sleep(60_000);
  assert.deepEqual(await shown(a), ["disk@a", "backup@all"]);
  assert.deepEqual(await scene.announced(), ["warn disk", "warn backup"]);
});

check("a new webhook gets the findings that already exist", async (scene) => {
  const a = scene.start("a");
  scene.webhook.exists = false;
  scene.faults.set("backup", "error");
  assert.deepEqual([await shown(a), await scene.announced()], [["backup@all"], []]);
  scene.webhook.exists = true;
  await shown(a, "due");
  assert.deepEqual(await scene.announced(), ["warn backup"]);
});

check("findings are reported from memory while the store hangs", async (scene) => {
  const a = scene.start("a", overriding(scene.store, { snapshot: () => new Promise(() => {}) }));
  scene.faults.set("a", "error");
  assert.deepEqual(await shown(a), ["disk@a"]);
  scene.faults.clear();
  assert.deepEqual(await shown(a), []);
});
