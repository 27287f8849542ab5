// A pull of a copy is checked and recorded as one of its original, on a complete registry.

import assert from "node:assert/strict";
import { pulledAgoHeader } from "@sampan/oci/model";
import { buildImage, buildIndex, type Content } from "@sampan/oci/testing";
import { npmLayer } from "@sampan/scanner/testing";
import { buildCosignSignature, createTestKey } from "@sampan/trust/testing";
import { revalidateMs } from "../../auth/verification/credential-cache.ts";
import { waitFor } from "../scanning/testing/scan-world.ts";
import { immutableRule } from "../trash/testing/restore-world.ts";
import { type GateWorld, gateTest } from "../vulnerability-policy/testing/gate-world.ts";
import { attachCopy } from "./testing/attach-copy.ts";

const artifacts = "/projects/team/repositories/app/artifacts";
const clean = buildImage([npmLayer("lodash", "4.17.21")]);
const vulnerable = buildImage([npmLayer("lodash", "4.17.20")]);
const key = createTestKey("release");

async function sign({ push }: GateWorld, subject: Content): Promise<void> {
  const { manifest, blobs, tag } = buildCosignSignature(subject, key);
  await push(
    { manifest, config: blobs[0] ?? assert.fail(), layers: blobs.slice(1) },
    tag ?? undefined,
  );
}

gateTest("a copy has the scan of its original, and no scan of its own", async (world) => {
  const { store, api, push, pull, scan } = world;
  await push(clean, "v1");
  await push(vulnerable, "v2");
  const good = await attachCopy(store, "team/app", clean.manifest);
  const bad = await attachCopy(store, "team/app", vulnerable.manifest);
  assert.match(await pull("v1-esgz"), /has not been scanned.*eStargz copy of sha256:/);
  assert.equal((await api(`POST ${artifacts}/${good.digest}/scan`)).status, 400);
  await scan("v1");
  await scan("v2");
  for (const name of ["v1-esgz", good.digest]) assert.equal(await pull(name), "allowed");
  for (const name of ["v2-esgz", bad.digest]) assert.match(await pull(name), /CVE-2021-23337|GHSA/);
  assert.deepEqual((await api(`GET ${artifacts}/${good.digest}/policy-violations`)).json, []);
  const { json } = await api("GET /security/summary");
  assert.deepEqual([json.total_artifact, json.scanned_cnt], [2, 2]);

  // A pushed image cannot pass as a copy, by its name, its annotations or even its bytes.
  await push({ manifest: bad }, "v1-esgz");
  await push({ manifest: good }, "mine");
  for (const name of ["v1-esgz", "mine"]) assert.match(await pull(name), /has not been scanned/);
  assert.notEqual(await pull(bad.digest), "allowed");
  assert.equal(await pull(good.digest), "allowed");
});

gateTest(
  "a copied index and its children pass exactly when the original is signed",
  async (world) => {
    const { store, api, push, pull } = world;
    await world.setPolicy({ prevent_vul: "false", enable_content_trust_cosign: "true" });
    const signer = { name: "release", type: "key", public_key: key.signer.publicKey };
    assert.equal((await api("POST /projects/team/signers", signer)).status, 200);
    const index = buildIndex([clean]);
    await push(clean);
    await push(index, "v1");
    const copy = await attachCopy(store, "team/app", index.manifest);
    const names = ["v1-esgz", copy.digest, ...copy.children.map(({ digest }) => digest)];
    await sign(world, copy);
    for (const name of names) assert.match(await pull(name), /signature policy/);
    await sign(world, index.manifest);
    world.pass(revalidateMs);
    for (const name of names) assert.equal(await pull(name), "allowed");
  },
);

gateTest(
  "pulls of a copy are the original's, and an immutable tag protects its name",
  async (world) => {
    const { env, store, api, send, push } = world;
    await world.setPolicy({ prevent_vul: "false" });
    await push(clean, "v1");
    await push(vulnerable, "v2");
    const copy = await attachCopy(store, "team/app", clean.manifest);
    const other = await attachCopy(store, "team/app", vulnerable.manifest);
    assert.equal((await send("GET /v2/team/app/manifests/v1-esgz")).status, 200);
    const headers = { [pulledAgoHeader]: "5" };
    assert.equal(
      (await send(`HEAD /v2/team/app/manifests/${other.digest}`, { headers })).status,
      200,
    );
    const isPulled = ({ pull_time }: { pull_time: string }) => Date.parse(pull_time) > 0;
    world.pass(10_000);
    await waitFor(env, async () => (await api(`GET ${artifacts}`)).json.every(isPulled));
    assert.ok(isPulled((await api(`GET ${artifacts}/v1`)).json.tags[0]));
    assert.equal((await api("GET /projects/team/repositories/app")).json.pull_count, 1);

    assert.equal((await api("POST /projects/team/immutabletagrules", immutableRule)).status, 201);
    const { mediaType, bytes } = vulnerable.manifest;
    const sent = { headers: { "content-type": mediaType }, body: bytes };
    assert.equal((await send("PUT /v2/team/app/manifests/v1-esgz", sent)).status, 412);
    assert.equal((await api(`POST ${artifacts}/v2/tags`, { name: "v1-esgz" })).status, 409);
    assert.equal((await send("PUT /v2/team/app/manifests/v2-esgz", sent)).status, 201);
    const head = await send("HEAD /v2/team/app/manifests/v1-esgz");
    assert.equal(head.headers.get("docker-content-digest"), copy.digest);
  },
);
