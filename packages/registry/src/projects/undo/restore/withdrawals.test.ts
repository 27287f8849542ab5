// The permission to push does not bring back a signature or an attestation that was deleted by itself.

import assert from "node:assert/strict";
import { codeOf } from "../../../access/api/testing/api-world.ts";
import { repository, tag, testImage, value } from "../../../base/meta/testing/meta-world.ts";
import { deleteArtifact } from "../../../content/artifacts/deletion/artifact-removal.store.ts";
import { deleteTag } from "../../../content/manifests/manifest-removal.ts";
import { pushAt } from "../../../delivery/retention/testing/retention-world.ts";
import {
  attestationTag,
  type BinApi,
  checkApi,
  digestAt,
  presence,
  pushSigned,
} from "../testing/restore-world.ts";

const app = repository("team/app");
const path = "/projects/team/repositories/app";
const restore = "POST /projects/team/trash/restore";

async function signedImage({ env, store, addUser, ask, must, ended }: BinApi) {
  const { authorization } = await addUser("dev", "developer");
  const pushed = await pushSigned(store, "v1", { to: app, nowMs: env.clock.now() });
  const asDeveloper = (what: string, body: object) => ask(what, body, authorization);
  return {
    ...pushed,
    asDeveloper,
    newestEntry: async () => (await must("GET /projects/team/trash"))[0].id,
    /** Returns the number of failed steps, in the plan and in the job. */
    async failures(request: object) {
      const { counts } = (await asDeveloper("POST /restores/plan", request)).json;
      const job = await ended((await asDeveloper("POST /restores", request)).json);
      return [counts.failed, job.counts.failed];
    },
  };
}

checkApi("only an account that may delete restores a deleted accessory", async (api) => {
  const { store, must, mark } = api;
  const { index, signature, attestation, asDeveloper, newestEntry } = await signedImage(api);
  const at = await mark();
  const attached = attestationTag(index);
  const rollback = [`POST ${path}/tags/${attached}/rollback`, { expected_digest: "" }] as const;
  const byTag = [restore, { repository: app, reference: attached }] as const;
  const deny = async (...requests: (readonly [string, object])[]) => {
    for (const [what, body] of [...requests, [restore, { id: await newestEntry() }] as const])
      assert.equal(codeOf(await asDeveloper(what, body)), "403 FORBIDDEN", JSON.stringify(body));
  };
  await must(`DELETE ${path}/artifacts/${signature.digest}`);
  await deny(
    [restore, { reference: signature.digest }],
    ["POST /restores", { repository: app, at }],
  );
  await must(`DELETE ${path}/artifacts/${attached}/tags/${attached}`);
  await deny(rollback, byTag);
  await must(...rollback);
  await must(`DELETE ${path}/artifacts/${attached}`);
  await deny(rollback, byTag, [restore, { reference: attestation.digest }]);
  assert.deepEqual(await presence(store, [signature, attestation], app), [false]);
  await must(...byTag);
  await must(restore, { reference: signature.digest });
  assert.deepEqual(await presence(store, [signature, attestation], app), [true]);
});

checkApi("a developer who undoes a replication restores no withdrawn accessory", async (api) => {
  const { env, store, undo } = api;
  const { index, signature, failures } = await signedImage(api);
  const cause = { type: "replication", executionId: 7 } as const;
  const by = { repository: app, actor: "ann", nowMs: env.clock.now(), cause };
  value(await deleteArtifact(store, { ...by, digest: signature.digest }));
  value(await deleteTag(store, { ...by, tag: tag(attestationTag(index)) }));
  const request = { project: "team", replication_execution: 7 };
  assert.deepEqual(await failures(request), [2, 2]);
  assert.deepEqual(await presence(store, [signature], app), [false]);
  assert.deepEqual(await undo(request), { artifacts: 1, tags: 1 });
});

checkApi("accessories that went with their image or repository need no more", async (api) => {
  const { store, must } = api;
  const { all, asDeveloper, failures } = await signedImage(api);
  await must(`DELETE ${path}/artifacts/v1`);
  await asDeveloper(restore, { repository: app, reference: "v1" });
  assert.deepEqual(await presence(store, all, app), [true]);
  const orphan = testImage("orphan", { subject: testImage("absent") });
  await pushAt(store, orphan, { repository: app, tags: [], nowMs: 1 });
  await must(`DELETE ${path}`);
  assert.deepEqual(await failures({ repository: app }), [0, 0]);
  assert.deepEqual(await presence(store, [...all, orphan], app), [true]);
});

for (const deleted of [`${path}/artifacts/v1`, path]) {
  checkApi(`an older entry of ${deleted} leaves out what was withdrawn since`, async (api) => {
    const { store, must, mark } = api;
    const { index, signature, asDeveloper, newestEntry } = await signedImage(api);
    await must(`DELETE ${deleted}`);
    const id = await newestEntry();
    await mark();
    await pushSigned(store, "v1", { to: app });
    const attached = attestationTag(index);
    await pushAt(store, testImage("more"), { repository: app, tags: [attached], nowMs: 1 });
    for (const each of [signature.digest, attached]) await must(`DELETE ${path}/artifacts/${each}`);
    assert.match((await asDeveloper(restore, { id })).json.warnings[0], /stays deleted/);
    assert.deepEqual(
      [await presence(store, [signature], app), await digestAt(store, attached, app)],
      [[false], undefined],
    );
  });
}
