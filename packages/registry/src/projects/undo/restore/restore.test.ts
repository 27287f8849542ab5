// Restores under faults and races, on the strict store in virtual time, and then through the API.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { strictCalm, strictStorm } from "@sampan/kv/txn/strict";
import { debianLayer } from "@sampan/scanner/testing";
import { codeOf } from "../../../access/api/testing/api-world.ts";
import { app } from "../../../access/api/testing/content.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { brokenInvariants } from "../../../base/meta/testing/invariants.ts";
import {
  failure,
  overlapped,
  persist,
  pushImage,
  repository,
  tag,
  testImage,
  testIndex,
  undeterminedOnce,
  value,
} from "../../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../../base/settings/system/configuration.store.ts";
import { findBlob } from "../../../content/blobs/blob-links.ts";
import { deleteUntagged } from "../../../content/gc/untagged.ts";
import { deleteTag } from "../../../content/manifests/manifest-removal.ts";
import { addPulls } from "../../../content/pulls/pulls.store.ts";
import { setQuota } from "../../../content/quotas/quotas.store.ts";
import { deleteRepository } from "../../../content/repositories/repository-deletion.store.ts";
import { removeEntry } from "../../../content/trash/entries/removal.store.ts";
import { sparedMs } from "../../../content/trash/restored.store.ts";
import {
  dayMs,
  exists,
  library,
  pushAt,
  ruleOf,
  runPolicy,
  setPolicy,
} from "../../../delivery/retention/testing/retention-world.ts";
import { caughtUp, openSite, until } from "../../../remote/replication/testing/sites.ts";
import {
  artifacts,
  check as checkScanning,
  hasEnded,
} from "../../../security/scanning/testing/scan-world.ts";
import { listSigners } from "../../../security/signing/signers.store.ts";
import { expireDeletedProjects } from "../projects/deleted.store.ts";
import {
  attestationTag,
  checkApi,
  checkBin,
  digestAt,
  entriesIn,
  immutableRule,
  presence,
  pushSigned,
  turnOn,
} from "../testing/restore-world.ts";

checkBin(
  "an image comes back whole despite conflicts and undetermined commits",
  async ({ calm, store, remove, restore }) => {
    const { index, attestation, all } = await pushSigned(calm, "v1");
    for (const on of [undeterminedOnce(calm, true, async () => {}), ...Array(10).fill(store)]) {
      await remove(index);
      assert.deepEqual(await presence(calm, all), [false]);
      const { isRevived, tags } = value(await persist(() => restore(on)));
      assert.deepEqual(
        [isRevived, tags, await presence(calm, all), await entriesIn(calm)],
        [true, ["v1"], [true], []],
      );
      assert.equal(await digestAt(calm, attestationTag(index)), attestation.digest);
    }
  },
  strictStorm,
);

checkBin(
  "a restore that loses to a quota, read-only mode or a purge leaves nothing",
  async ({ calm, read, by, remove, restore }) => {
    const limit = (hardBytes: number) =>
      setQuota(calm, { ...by(), project: library, hardBytes, estimateBytes: 0 });
    await limit(1_000_000);
    const { index, all } = await pushSigned(calm, "v1");
    await remove(index);
    await limit(1_000);
    assert.equal(failure(await restore()), "quota-exceeded");
    await limit(1_000_000);
    await changeConfiguration(calm, { ...by(), change: { read_only: true } });
    assert.equal(failure(await restore()), "read-only");
    await changeConfiguration(calm, { ...by(), change: { read_only: false } });
    const purge = async () => {
      for (const entry of await entriesIn(calm)) await removeEntry(calm, entry, by());
    };
    assert.equal(failure(await restore(overlapped(calm, purge))), "entry-gone");
    assert.deepEqual(await presence(calm, all), [false]);
    for (const blob of all.flatMap(({ blobs }) => blobs))
      assert.equal(await read((at) => findBlob(at, app, blob)), null);
  },
);

checkBin(
  "a restore races with a repository deletion and with pushes",
  async ({ calm, by, remove, restore }) => {
    const { index, all } = await pushSigned(calm, "v1");
    const newer = testImage("newer");
    const races = [
      () => deleteRepository(calm, by()),
      () => pushSigned(calm, "v1"),
      () => pushImage(calm, app, newer, ["v1"]),
    ];
    const conflicts = [];
    for (const race of races) {
      await remove(index);
      conflicts.push(
        value(await restore(overlapped(calm, async () => void (await race())))).conflicts,
      );
      assert.deepEqual(await presence(calm, all), [true]);
    }
    assert.deepEqual(conflicts, [[], [], [{ tag: "v1", digest: newer.digest }]]);
    assert.equal((await entriesIn(calm)).length, 1);
  },
);

checkBin(
  "a large restore that is cut off after any transaction is finished by the next",
  async ({ calm, store, read, remove, restore }) => {
    const tags = Array.from({ length: 300 }, (_, at) => `t${at}`);
    const { index, all } = await pushSigned(calm, "v1", { tags, layers: 401 });
    await remove(index);
    let runs = 0;
    while ((await entriesIn(calm)).length > 0) {
      let left = ++runs;
      const transact: Store["transact"] = (body) =>
        left-- > 0 ? store.transact(body) : Promise.reject("killed");
      await restore({ ...overlapped(store, async () => {}), transact }).then(value, (error) =>
        assert.equal(error, "killed"),
      );
      assert.deepEqual(await read(brokenInvariants), []);
      if (await exists(calm, app, index)) assert.deepEqual(await presence(calm, all), [true]);
    }
    assert.ok(runs > 2);
    for (const name of tags) assert.equal(await digestAt(calm, name), index.digest);
  },
);

checkBin(
  "an index with more platforms than a slow store restores in 10 s comes back",
  async ({ calm, remove, restore }) => {
    const children = Array.from({ length: 40 }, (_, at) => testImage(`${at}`, { layers: [] }));
    const index = testIndex(children);
    for (const each of [...children, index]) await pushImage(calm, app, each);
    await remove(index);
    value(await restore());
    assert.deepEqual(await presence(calm, [...children, index]), [true]);
  },
  { ...strictCalm, lockedRead: 1, lockedReadMsMax: 100 },
);

checkBin(
  "a restored tag does not bring back a signature that was deleted since",
  async ({ calm, by, remove, restore }) => {
    const { index, signature } = await pushSigned(calm, "v1");
    value(await deleteTag(calm, { ...by(), tag: tag("v1") }));
    await remove(signature);
    value(await restore());
    assert.deepEqual(
      [await digestAt(calm, "v1"), await exists(calm, app, signature)],
      [index.digest, false],
    );
  },
);

checkBin(
  "an older entry does not bring back a signature that was deleted since",
  async ({ calm, by, remove, restore }) => {
    const { index, signature, attestation } = await pushSigned(calm, "v1", { tags: ["v1", "v2"] });
    await remove(index);
    await pushImage(calm, app, testImage("newer"), ["v2"]);
    assert.equal(value(await restore()).conflictCount, 1);
    value(await deleteTag(calm, { ...by(), tag: tag("v1") }));
    await remove(signature);
    value(await deleteTag(calm, { ...by(), tag: tag("v2") }));
    // The first entry stayed because of its conflict. The second is that of the tag `v1`.
    value(await restore());
    await remove(index);
    assert.deepEqual(value(await restore()).tags, ["v1"]);
    assert.deepEqual(
      [await exists(calm, app, signature), await exists(calm, app, attestation)],
      [false, true],
    );
  },
);

checkBin("retention and garbage collection spare a restored image for a week", async (world) => {
  const { env, calm, restore } = world;
  const old = await pushSigned(calm, "old", { tags: [], nowMs: Date.UTC(2020, 0) });
  const newer = await pushSigned(calm, "newer", { nowMs: Date.UTC(2021, 0) });
  await setPolicy(world, [ruleOf("latestPushedK", 1)]);
  await runPolicy(env, { store: calm });
  value(await restore());
  const spared: string[] = [];
  const cleanUp = async (afterMs: number) => {
    const clock = Object.assign(Object.create(env.clock), {
      now: () => env.clock.now() + afterMs,
      sleep: async () => {},
      monotonic: () => 0,
    });
    const later = { ...env, clock };
    await runPolicy(later, { store: calm });
    await deleteUntagged(
      { env: later, store: calm, signal: new AbortController().signal },
      {
        sinceMs: clock.now(),
        actor: "gc",
        found() {},
        spared: ({ digest }) => spared.push(digest),
      },
    );
    return [await presence(calm, old.all), await presence(calm, newer.all)];
  };
  assert.deepEqual(await cleanUp(dayMs), [[true], [true]]);
  assert.deepEqual(await cleanUp(sparedMs), [[false], [true]]);
  assert.deepEqual(spared, [old.index.digest]);
});

const restorePath = "POST /projects/library/trash/restore";

checkApi(
  "a newer tag is overwritten only on request, and never if it is immutable",
  async ({ store, ask, must }) => {
    const { index } = await pushSigned(store, "v1", { tags: ["v1", "latest"] });
    await must(`DELETE ${artifacts}/v1`);
    const newer = testImage("newer");
    await pushImage(store, app, newer, ["v1", "latest"]);
    const latest = { repository: app, reference: "latest" };
    for (const [body, code] of [
      [latest, "409 CONFLICT"],
      [{}, "400 BAD_REQUEST"],
      [{ reference: "v1" }, "400 BAD_REQUEST"],
      [{ ...latest, repository: "team/app" }, "400 BAD_REQUEST"],
      [{ ...latest, reference: index.digest.slice(7, 11) }, "404 NOT_FOUND"],
      [{ id: "\0" }, "404 NOT_FOUND"],
    ] as const) {
      assert.equal(codeOf(await ask(restorePath, body)), code, JSON.stringify(body));
    }
    const untagged = await must(restorePath, { reference: index.digest.slice(7, 19) });
    assert.deepEqual([untagged.tags, untagged.conflicts.length], [[], 2]);
    assert.match(untagged.warnings[0], /^Garbage collection/);
    const moved = await must(restorePath, { ...latest, overwrite: true });
    assert.deepEqual(
      [moved.tags, moved.conflicts],
      [["latest"], [{ tag: "v1", digest: newer.digest }]],
    );
    await must("POST /projects/library/immutabletagrules", immutableRule);
    assert.equal(
      codeOf(await ask(restorePath, { reference: index.digest, overwrite: true })),
      "412 PRECONDITION",
    );
  },
);

checkApi(
  "a job undoes a retention execution, and the next one warns",
  async ({ env, store, ask, must, undo }) => {
    await pushSigned(store, "v1", { tags: ["keep", "v1"] });
    const { all } = await pushSigned(store, "v2");
    for (let at = 0; at < 40; at += 1) await pushImage(store, app, testImage(`${at}`), [`b${at}`]);
    await setPolicy({ env, calm: store }, [ruleOf("always", 0, { tags: "keep" })], { unit: "tag" });
    const runs = "/retentions/1/executions";
    async function retain(): Promise<number> {
      await must(`POST ${runs}`, {});
      return until(() => must(`GET ${runs}`).then(([run]) => run.end_time && run.id));
    }
    const request = { retention_execution: await retain() };
    assert.deepEqual(await undo(request), { artifacts: 41, tags: 42 });
    assert.match(
      (await must("GET /restores?project=library"))[0].warnings[0],
      /^The retention policy/,
    );
    assert.deepEqual(await undo(request), {});
    assert.match(
      (await ask(`GET ${runs}/${await retain()}/tasks/1`)).text,
      /No rule retains the RESTORED/,
    );
    assert.deepEqual([await presence(store, all), await entriesIn(store)], [[true], []]);
    assert.equal(
      codeOf(await ask("POST /restores", { retention_execution: 999 })),
      "404 NOT_FOUND",
    );
    assert.equal(
      codeOf(await ask("POST /restores", { project: library, retention: 1 })),
      "400 BAD_REQUEST",
    );
  },
);

checkApi(
  "a job undoes only the last deletion of a repository",
  async ({ store, must, undo, mark }) => {
    const path = "/projects/library/repositories/app";
    const first = await pushSigned(store, "v1");
    await must(`DELETE ${path}`);
    await mark();
    const second = await pushSigned(store, "v2");
    await must(`PUT ${path}`, { description: "Shop" });
    await must(`DELETE ${path}`);
    assert.deepEqual(await undo({ repository: app }), { artifacts: 1, tags: 1 });
    assert.deepEqual(await undo({ project: library }), {});
    assert.deepEqual(
      [await presence(store, first.all), await presence(store, second.all)],
      [[false], [true]],
    );
    assert.equal((await must(`GET ${path}`)).description, "Shop");
  },
);

for (const isEmptied of [false, true]) {
  checkApi(
    `${isEmptied ? "an emptied" : "a"} repository returns with its description, pulls and age`,
    async ({ env, store, must, undo, mark }) => {
      const path = "/projects/library/repositories/app";
      const pull = async (count: number) =>
        value(
          await addPulls(store, [{ repository: app, count, pulledMs: new Map(), tags: new Map() }]),
        );
      await pushImage(store, app, testImage("one"), ["v1"]);
      await pull(7);
      await must(`PUT ${path}`, { description: "Shop" });
      const { creation_time } = await must(`GET ${path}`);
      if (isEmptied) await must(`DELETE ${artifacts}/v1`);
      await mark();
      await must(`DELETE ${path}`);
      await pushSigned(store, "new", { tags: ["new"], nowMs: env.clock.now() });
      await pull(2);
      if (isEmptied)
        await must("POST /projects/library/trash/restore", { repository: app, reference: "v1" });
      else await undo({ repository: app });
      const expected = { description: "Shop", pull_count: 9, creation_time };
      assert.partialDeepStrictEqual(await must(`GET ${path}`), expected);
    },
  );
}

checkApi("a repository keeps its description and pulls through two deletions", async (world) => {
  const { store, must } = world;
  const path = "/projects/library/repositories/app";
  const pulls = [{ repository: app, count: 7, pulledMs: new Map(), tags: new Map() }];
  for (const tag of ["v1", "v2"]) {
    await pushImage(store, app, testImage(tag), [tag]);
    value(await addPulls(store, pulls));
    if (tag === "v1") await must(`PUT ${path}`, { description: "Shop" });
    await must(`DELETE ${path}`);
  }
  await must("POST /projects/library/trash/restore", { repository: app, reference: "v1" });
  assert.partialDeepStrictEqual(await must(`GET ${path}`), { description: "Shop", pull_count: 14 });
});

checkApi(
  "a project goes back to a time, and forward again",
  async ({ env, store, addUser, ask, must, undo, mark }) => {
    const push = (name: string, tags: string[]) =>
      pushSigned(store, name, { tags, nowMs: env.clock.now() });
    const [one, two, bare] = [
      await push("1", ["prod"]),
      await push("2", ["a", "b"]),
      await push("3", []),
    ];
    const before = await mark();
    await must(`DELETE ${artifacts}/a`);
    await must(`DELETE ${artifacts}/${bare.index.digest}`);
    const bad = await push("4", ["prod", "new"]);
    const after = await mark();
    const state = async () => [
      await digestAt(store, "prod"),
      ...(await presence(store, [...two.all, ...bare.all])),
      ...(await presence(store, bad.all)),
    ];
    assert.deepEqual(await undo({ project: library, at: before }), {
      artifacts: 2,
      tags: 3,
      deleted_artifacts: 1,
      deleted_tags: 1,
    });
    assert.deepEqual(await state(), [one.index.digest, true, false]);
    assert.deepEqual(await undo({ project: library, at: before }), {});
    await undo({ repository: app, at: after });
    assert.deepEqual(await state(), [bad.index.digest, false, true]);

    await must("PUT /projects/library", { metadata: { trash_retention: "off" } });
    assert.equal((await undo({ project: library, at: before }))["failed"], 1);
    assert.equal(await digestAt(store, "new"), bad.index.digest);
    const { authorization } = await addUser("dev", "developer");
    assert.equal(
      codeOf(await ask("POST /restores", { project: "team", at: before }, authorization)),
      "403 FORBIDDEN",
    );
    const own = await ask("POST /restores", { project: "team" }, authorization);
    assert.equal((await ask(`GET /restores/${own.json.id}`, undefined, authorization)).status, 200);
    assert.equal(
      codeOf(await ask("POST /restores", { project: library, at: "2999-01-01T00:00:00Z" })),
      "400 BAD_REQUEST",
    );
  },
);

checkApi(
  "going back to a time spares later pushes, and a repository whose old image is gone",
  async ({ env, store, must, undo, mark }) => {
    const push = (name: string) =>
      pushAt(store, testImage(name), { repository: app, tags: [name], nowMs: env.clock.now() });
    await push("old");
    const request = { project: library, at: await mark() };
    const { planned_at } = await must("POST /restores/plan", request);
    await mark();
    await push("new");
    assert.deepEqual(await undo({ ...request, planned_at }), { conflicts: 1 });
    await must(`DELETE ${artifacts}/old`);
    await must("DELETE /projects/library/trash?all=true");
    assert.deepEqual(await undo(request), { failed: 2 });
    assert.equal(await digestAt(store, "new"), testImage("new").digest);
  },
);

checkApi(
  "undoing a replication moves back only the tags that are where it left them",
  async ({ store, must, undo }) => {
    const [old, copy, newer] = [testImage("old"), testImage("copy"), testImage("newer")];
    await pushImage(store, app, old, ["a", "b"]);
    const replicated = {
      repository: app,
      tags: ["a", "b"],
      nowMs: 1,
      cause: { type: "replication", executionId: 7 },
    };
    await pushAt(store, copy, replicated);
    await pushImage(store, app, newer, ["b"]);
    assert.deepEqual(await undo({ replication_execution: 7 }), { tags: 1, conflicts: 1 });
    assert.deepEqual(
      [await digestAt(store, "a"), await digestAt(store, "b")],
      [old.digest, newer.digest],
    );
    const { warnings } = await must("POST /restores/plan", {
      replication_execution: 7,
      overwrite: true,
    });
    assert.match(warnings.join(), /overwrites library\/app:b.*may repeat/);
  },
);

checkApi(
  "a deleted project comes back under another name with its settings",
  async ({ env, store, addUser, ask, must, ended }) => {
    const team = "/projects/team";
    const { project_id: id } = await must(`GET ${team}`);
    await addUser("dev", "developer");
    const { all } = await pushSigned(store, "v2", { to: repository("team/app") });
    const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({
      type: "spki",
      format: "pem",
    });
    await must(`POST ${team}/signers`, { name: "ci", type: "key", public_key: key });
    await must(`PUT ${team}`, { metadata: { enable_content_trust_cosign: "true" } });
    await must(`PUT /quotas/${id}`, { hard: { storage: 1_000_000 } });
    await must(`POST ${team}/immutabletagrules`, immutableRule);
    await must(`POST ${team}/webhook/policies`, {
      name: "hook",
      enabled: false,
      event_types: ["PUSH_ARTIFACT"],
      targets: [{ type: "http", address: "https://hooks.invalid/" }],
    });
    await must("POST /retentions", { scope: { ref: id }, rules: [ruleOf("always", 0)] });
    await must("POST /labels", { name: "good", scope: "p", project_id: id });
    await must(`POST ${team}/repositories/app/artifacts/v2/labels`, { id: 1 });
    const sizes = (path: string) =>
      Promise.all(
        ["signers", "immutabletagrules", "webhook/policies", "trash", "members?entityname=dev"].map(
          async (part) => (await must(`GET ${path}/${part}`)).length,
        ),
      );
    await must(`DELETE ${team}/repositories/app`);
    await must(`DELETE ${team}`);
    await must("POST /projects", { project_name: "team" });
    assert.deepEqual(await sizes(team), [0, 0, 0, 0, 0]);
    assert.equal((await must("GET /trash/projects"))[0].name_taken, true);
    assert.equal(codeOf(await ask(`POST /trash/projects/${id}/restore`, {})), "409 CONFLICT");

    const { job } = await must(`POST /trash/projects/${id}/restore`, { name: "old" });
    assert.equal((await ended(job)).status, "Success");
    assert.deepEqual(await sizes("/projects/old"), [1, 1, 1, 0, 1]);
    assert.deepEqual(await presence(store, all, repository("old/app")), [true]);
    const { metadata } = await must("GET /projects/old");
    assert.deepEqual(
      [metadata.public, metadata.enable_content_trust_cosign, metadata.retention_id],
      ["false", "true", "2"],
    );
    assert.equal((await must(`GET /quotas/${id}`)).hard.storage, 1_000_000);
    assert.equal(
      (await must("GET /projects/old/repositories/app/artifacts/v2?with_label=true")).labels[0]
        .name,
      "good",
    );

    await must("DELETE /projects/old/repositories/app");
    for (const name of ["old", "team"]) await must(`DELETE /projects/${name}`);
    assert.equal((await must(`DELETE /trash/projects/${id}`)).entries, 1);
    assert.deepEqual(await withSnapshot(store, (reader) => listSigners(reader, id)), []);
    for (const [afterMs, left] of [
      [0, 1],
      [dayMs, 0],
    ] as const) {
      await expireDeletedProjects(store, { ...env.clock, now: () => env.clock.now() + afterMs });
      assert.equal((await must("GET /trash/projects")).length, left);
    }
  },
);

checkScanning(
  "a restored image has its SBOM and is scanned again",
  async ({ store, call, image, publish, scan, settle }) => {
    await turnOn(store);
    await publish("Debian", []);
    const pushed = await image([debianLayer([{ name: "zlib", version: "1.0-1" }])], ["v1"]);
    await scan(pushed);
    await call(`POST ${artifacts}/v1/scan`, { body: { scan_type: "sbom" } });
    const sbom = async () =>
      (await call(`GET ${artifacts}/v1?with_sbom_overview=true`)).json.sbom_overview?.sbom_digest;
    const before = await until(sbom);
    await call(`DELETE ${artifacts}/v1`);
    assert.equal((await call(restorePath, { body: { reference: pushed.digest } })).status, 200);
    assert.equal(await sbom(), before);
    assert.equal((await settle(pushed, hasEnded)).scan_status, "Success");
  },
);

test("undoing a replicated deletion brings the image back at both sites", async (t) => {
  const [a, b] = [await openSite(t), await openSite(t)];
  await turnOn(b.store);
  const [toB, toA] = [await a.link(b), await b.link(a)];
  const settle = async () => {
    await caughtUp(a, toB.id);
    await caughtUp(b, toA.id);
    await caughtUp(a, toB.id);
    return [await a.digestOf(app, "v1"), await b.digestOf(app, "v1")];
  };
  const { digest } = await a.push(`${app}:v1`, "one");
  await settle();
  await a.remove(app, digest);
  assert.deepEqual(await settle(), [null, null]);
  const entry = (await entriesIn(b.store)).find(({ tagCount }) => tagCount > 0);
  await b.api("POST", "/restores", { replication_execution: entry?.cause.executionId });
  await until(() => b.digestOf(app, "v1"));
  assert.deepEqual(await settle(), [digest, digest]);
});

checkApi("a restored project names the member whose role was deleted meanwhile", async (api) => {
  const { must, ended } = api;
  await api.addUser("eve");
  const role = await must("POST /roles", { name: "auditor", permissions: ["log:list"] });
  await must("POST /projects/team/members", { role_id: role.id, member_user: { username: "eve" } });
  const { project_id: id } = await must("GET /projects/team");
  await must("DELETE /projects/team");
  await must(`DELETE /roles/${role.id}`);
  const job = await ended((await must(`POST /trash/projects/${id}/restore`, {})).job);
  assert.match(JSON.stringify(job), /the role of eve was deleted/);
  assert.deepEqual(await must("GET /projects/team/members?entityname=eve"), []);
});
