// The signature gate and the stored verdicts, on a complete registry.

import assert from "node:assert/strict";
import { ok } from "@sampan/env";
import { mediaTypes, type RepositoryName } from "@sampan/oci/model";
import type { Content } from "@sampan/oci/testing";
import { buildImage, buildIndex, buildModel, content, descriptorOf } from "@sampan/oci/testing";
import { npmLayer } from "@sampan/scanner/testing";
import type { TestKey, TestSignature, TestSignatureOptions } from "@sampan/trust/testing";
import { buildCosignSignature, buildNotationSignature, createTestKey } from "@sampan/trust/testing";
import { revalidateMs } from "../../access/auth/verification/credential-cache.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { storedVerdicts } from "../../content/assessments/verdict-records.store.ts";
import { damageAndRepair } from "../../content/damage/testing/repairing.ts";
import { waitFor } from "../scanning/testing/scan-world.ts";
import { type GateWorld, gateTest } from "../vulnerability-policy/testing/gate-world.ts";
import { readSignersRevision, signerLists } from "./signers.store.ts";
import { putVerdict } from "./verdicts.store.ts";

const repository = "team/app" as RepositoryName;
const imageOf = (name: string) => buildImage([npmLayer(name, "1.0.0")]);
const image = imageOf("app");
const other = imageOf("other");
const release = createTestKey("release");
const stranger = createTestKey("stranger");
const artifacts = "/projects/team/repositories/app/artifacts";

function jsonOf({ bytes }: Content) {
  return JSON.parse(Buffer.from(bytes).toString());
}

function withFields(manifest: Content, fields: object): Content {
  const json = JSON.stringify({ ...jsonOf(manifest), ...fields });
  return content(manifest.mediaType, Buffer.from(json));
}

function signingOf(world: GateWorld) {
  const attach = async ({ manifest, blobs: [config, ...layers], tag }: TestSignature) => {
    assert.ok(config !== undefined);
    await world.push({ manifest, config, layers }, tag ?? undefined);
    return manifest;
  };
  return {
    attach,
    sign: (subject: Content, key: TestKey, options?: TestSignatureOptions) =>
      attach(buildCosignSignature(subject, key, options)),
    async trust({ signer }: TestKey, scope = "/projects/team") {
      const body = { name: signer.name, type: "key", public_key: signer.publicKey };
      assert.equal((await world.api(`POST ${scope}/signers`, body)).status, 200);
    },
    async remove(reference: string) {
      const { status } = await world.send(`DELETE /v2/team/app/manifests/${reference}`);
      assert.equal(status, 202);
      world.pass(revalidateMs);
    },
    stored: ({ digest }: Content) =>
      withSnapshot(world.store, (reader) => storedVerdicts.get(reader, { repository, digest })),
  };
}

function signingTest(
  name: string,
  body: (world: GateWorld & ReturnType<typeof signingOf>) => Promise<void>,
): void {
  gateTest(name, async (world) => {
    await world.setPolicy({ prevent_vul: "false", enable_content_trust_cosign: "true" });
    await world.push(image, "v1");
    await body({ ...world, ...signingOf(world) });
  });
}

signingTest("a pull needs a valid signature, and the denial says why", async (world) => {
  const { pull, sign, trust, remove, api } = world;
  await trust(release);
  assert.match(await pull("v1"), /signature policy: unsigned: the image has no cosign signature/);
  await sign(image.manifest, release, { form: "attestation" });
  assert.match(await pull("v1"), /policy: unsigned/);
  await sign(image.manifest, stranger);
  assert.match(await pull("v1"), /policy: unknown signer/);
  await sign(image.manifest, release, { signedDigest: other.manifest.digest });
  assert.match(await pull("v1"), /policy: wrong digest/);

  for (const form of ["bundle", "legacy-referrer", "legacy-tag"] as const) {
    const signature = await sign(image.manifest, release, { form });
    assert.equal(await pull("v1"), "allowed", form);
    assert.equal(await pull(signature.digest), "allowed", form);
    await remove(signature.digest);
    assert.match(await pull("v1"), /policy: wrong digest/, form);
  }

  await sign(image.manifest, release, { form: "legacy-tag" });
  assert.equal(await pull("v1"), "allowed");
  const { json: listed } = await api(`GET ${artifacts}?with_signature=true`);
  assert.deepEqual(
    listed[0].signatures.map((each: Record<string, unknown>) => each["signer"] ?? each["reason"]),
    ["release", "wrong-digest", "unknown-signer", "attestation"],
  );
  assert.equal((await api(`GET ${artifacts}/v1`)).json.signatures, undefined);
  await sign(image.manifest, stranger, { form: "legacy-tag" });
  world.pass(revalidateMs);
  assert.notEqual(await pull("v1"), "allowed");

  await world.setPolicy({ content_trust_audit_only: "true" });
  assert.equal(await pull("v1"), "allowed");
  assert.match(world.lines.find((line) => line.includes("audit-only")) ?? "", /wrong digest/);
  await waitFor(world.env, async () => {
    const { json } = await api("GET /audit-logs?page_size=100");
    return JSON.stringify(json).includes("team: content_trust_audit_only=true");
  });
});

signingTest("presence suffices only while there is no trusted signer", async (world) => {
  const { pull, sign, attach, trust, api, setPolicy } = world;
  await sign(image.manifest, stranger);
  assert.equal(await pull("v1"), "allowed");
  const { json } = await api(`GET ${artifacts}/v1?with_signature=true`);
  assert.deepEqual([json.signatures[0].valid, json.signatures[0].reason], [false, "unverified"]);

  await setPolicy({ enable_content_trust: "true" });
  assert.match(await pull("v1"), /unsigned: the image has no notation signature/);
  await attach(buildNotationSignature(image.manifest, Buffer.from("{}")));
  assert.equal(await pull("v1"), "allowed");

  await trust(release, "/system");
  assert.match(await pull("v1"), /unknown signer/);
  await trust(stranger);
  assert.match(await pull("v1"), /no valid notation signature/);
  await setPolicy({ enable_content_trust: "false" });
  assert.equal(await pull("v1"), "allowed");
  assert.equal((await api("DELETE /projects/team/signers/stranger")).status, 200);
  assert.match(await pull("v1"), /unknown signer/);
});

for (const scope of ["/projects/team", "/system"]) {
  signingTest(`removing the last signer of ${scope} admits no key until a reset`, async (world) => {
    const { pull, sign, trust, api } = world;
    await world.push(other, "other");
    await sign(image.manifest, release);
    await sign(other.manifest, stranger);
    const remove = () => api(`DELETE ${scope}/signers/release`);
    const withdraw = (...formats: string[]) => api(`PUT ${scope}/withdrawn-trust`, { formats });
    const steps: [string, () => Promise<unknown>, boolean[]][] = [
      ["added", () => trust(release, scope), [true, false]],
      ["reset with a signer", withdraw, [true, false]],
      ["removed", remove, [false, false]],
      ["name reused", () => trust(createTestKey("release"), scope), [false, false]],
      ["removed again", remove, [false, false]],
      ["reset", withdraw, [true, true]],
      ["withdrawn", () => withdraw("notation"), [false, false]],
    ];
    for (const [name, change, expected] of steps) {
      await change();
      const results = [await pull("v1"), await pull("other")];
      assert.deepEqual(
        results.map((each) => each === "allowed"),
        expected,
        name,
      );
    }
  });
}

signingTest("a verdict of 0.4.0, which ignores a withdrawal, admits nothing", async (world) => {
  const { store, api, pull } = world;
  const signed = { repository, digest: image.manifest.digest };
  const stored = () => withSnapshot(store, (reader) => storedVerdicts.get(reader, signed));
  await world.sign(image.manifest, stranger);
  const accepting = await waitFor(world.env, async () => (await stored()) ?? false);
  await api("PUT /projects/team/withdrawn-trust", { formats: ["cosign"] });
  await waitFor(world.env, async () => (await stored())?.revision !== accepting.revision);
  const { project_id } = (await api("GET /projects/team")).json;
  await store.transact(async (transaction) => {
    const revision = await readSignersRevision(transaction, project_id);
    await putVerdict(transaction, signed, { ...accepting, revision });
  });
  assert.match(await pull("v1"), /blocked by the signature policy/);
});

signingTest("a signed index covers its children, and no image can pose", async (world) => {
  const { push, pull, sign, trust, remove } = world;
  await trust(release);
  const inner = buildIndex([image]);
  const outer = buildIndex([{ ...image, manifest: inner.manifest }]);
  await push(inner);
  await push(outer, "all");
  await push(other, "other");
  const signature = await sign(outer.manifest, release);
  for (const reference of ["all", inner.manifest.digest, "v1"]) {
    assert.equal(await pull(reference), "allowed");
  }
  const child = `GET ${artifacts}/v1?with_signature=true`;
  assert.deepEqual((await world.api(child)).json.signatures, []);
  const [inherited] = (await world.api(`${child}&with_index_signature=true`)).json.signatures;
  assert.deepEqual([inherited.valid, inherited.index_digest], [true, outer.manifest.digest]);
  await push(buildIndex([image, other]), "mixed");
  assert.match(await pull("mixed"), /unsigned/);
  assert.match(await pull("other"), /unsigned/);
  assert.equal(await pull("other", { "user-agent": "cosign/v3.0.2" }), "allowed");

  const subject = descriptorOf(outer.manifest);
  const payloadType = "application/vnd.dev.cosign.simplesigning.v1+json";
  const disguised = other.layers.map((layer) => ({
    ...descriptorOf(layer),
    mediaType: payloadType,
  }));
  const chart = content("application/vnd.cncf.helm.config.v1+json", Buffer.from('{"name":"a"}'));
  await push({
    manifest: withFields(other.manifest, { config: descriptorOf(chart) }),
    config: chart,
  });
  const model = buildModel("docker");
  const modelConfig = content(mediaTypes.ociEmpty, Buffer.from("{}"));
  const modelManifest = withFields(other.manifest, {
    subject,
    config: descriptorOf(modelConfig),
    layers: model.layers.map(descriptorOf),
  });
  await push({ ...model, config: modelConfig, manifest: modelManifest });
  const posing = [
    modelManifest,
    withFields(other.manifest, { subject, artifactType: "application/vnd.cncf.notary.signature" }),
    withFields(other.manifest, { layers: disguised }),
    withFields(other.manifest, { subject, config: descriptorOf(chart) }),
    withFields(buildIndex([other]).manifest, { subject }),
  ];
  const tag = `${outer.manifest.digest.replace(":", "-")}.sig`;
  for (const [index, manifest] of posing.entries()) {
    await push({ manifest }, tag);
    assert.match(await pull(tag), /unsigned/, `manifest ${index}`);
  }

  const list = { schemaVersion: 2, manifests: [descriptorOf(signature)] };
  const referrers = content(mediaTypes.ociIndex, Buffer.from(JSON.stringify(list)));
  await push({ manifest: referrers });
  assert.equal(await pull(referrers.digest), "allowed");
  await remove(referrers.digest);
  await remove(signature.digest);
  assert.notEqual(await pull("v1"), "allowed");
});

signingTest("a verdict is stored at push, refreshed, and deleted with its image", async (world) => {
  const { env, store, pull, sign, trust, stored, remove } = world;
  const result = async () => (await stored(image.manifest))?.signatures[0]?.verdict;
  await sign(image.manifest, release);
  await waitFor(env, async () => (await result())?.valid === false);
  await trust(release);
  await waitFor(env, async () => (await result())?.valid === true);

  // Only a gate that reads the stored verdict can see this expiry.
  const verdict = await stored(image.manifest);
  assert.ok(verdict !== null);
  const untilMs = env.clock.now() + 3_600_000;
  const signatures = verdict.signatures.map((each) => ({
    ...each,
    verdict: { ...each.verdict, validUntilMs: untilMs },
  }));
  await runTransaction(store, async (transaction) => {
    const of = { repository, digest: image.manifest.digest };
    await putVerdict(transaction, of, { ...verdict, signatures, untilMs });
    return ok(null);
  });
  assert.equal(await pull("v1"), "allowed");
  assert.equal((await stored(image.manifest))?.untilMs, untilMs);
  world.pass(3_600_000);
  assert.equal(await pull("v1"), "allowed");
  assert.equal((await stored(image.manifest))?.untilMs, null);

  await remove(image.manifest.digest);
  assert.equal(await stored(image.manifest), null);
});

signingTest("a thousand junk signatures do not hide a valid one", async (world) => {
  const { push, pull, sign, trust, stored } = world;
  await trust(release);
  const signature = await sign(image.manifest, release, { form: "legacy-tag" });
  assert.equal(await pull("v1"), "allowed");
  const [valid] = jsonOf(signature).layers;
  const junk = Array.from({ length: 1_000 }, (_, index) => ({
    ...valid,
    annotations: { "dev.cosignproject.cosign/signature": btoa(`junk ${index}`) },
  }));
  const tag = `${image.manifest.digest.replace(":", "-")}.sig`;
  await push({ manifest: withFields(signature, { layers: [valid, ...junk] }) }, tag);
  world.pass(revalidateMs);
  assert.equal(await pull("v1"), "allowed");
  assert.ok(((await stored(image.manifest))?.signatures.length ?? 99) < 10);
});

signingTest("an attestation is not a signature, even without trusted signers", async (world) => {
  await world.sign(image.manifest, release, { form: "attestation" });
  assert.match(await world.pull("v1"), /policy: unsigned/);
  await world.sign(image.manifest, release);
  assert.equal(await world.pull("v1"), "allowed");
});

signingTest("a Wasm module or Flux source with a subject needs a signature", async (world) => {
  await world.trust(release);
  for (const [configType, layerType] of [
    [mediaTypes.ociConfig, "application/vnd.bytecodealliance.wasm.component.layer.v0+wasm"],
    ["application/vnd.cncf.flux.config.v1+json", "application/vnd.cncf.flux.content.v1.tar+gzip"],
  ] as const) {
    const config = content(configType, Buffer.from("{}"));
    const layer = content(layerType, Buffer.from("\0asm"));
    const manifest = withFields(other.manifest, {
      config: descriptorOf(config),
      layers: [descriptorOf(layer)],
      subject: descriptorOf(image.manifest),
    });
    await world.push({ manifest, config, layers: [layer] });
    assert.match(await world.pull(manifest.digest), /policy: unsigned/, layerType);
  }
});

signingTest("a repeated signature layer is verified once", async (world) => {
  await world.trust(release);
  const signature = buildCosignSignature(image.manifest, release, { form: "legacy-tag" });
  const layers = Array(5).fill(jsonOf(signature.manifest).layers[0]);
  await world.attach({ ...signature, manifest: withFields(signature.manifest, { layers }) });
  assert.equal(await world.pull("v1"), "allowed");
  assert.equal((await world.stored(image.manifest))?.signatures.length, 1);
});

signingTest("the repair of a list of signers admits no image until one is added", async (world) => {
  await world.trust(release, "/system");
  await world.sign(image.manifest, release);
  const before = await world.pull("v1");
  await damageAndRepair(world.store, signerLists.key(0));
  world.pass(revalidateMs);
  assert.match(await world.pull("v1"), /blocked by the signature policy/);
  await world.trust(release, "/system");
  world.pass(revalidateMs);
  assert.equal(await world.pull("v1"), before);
});

signingTest(
  "BuildKit's cache needs no signature, and nothing else can pose as one",
  async (world) => {
    const cacheType = "application/vnd.buildkit.cacheconfig.v0";
    const config = content(cacheType, Buffer.from('{"layers":[],"records":[]}'));
    const imageConfig = content(cacheType, image.config.bytes);
    const chart = content(
      "application/vnd.cncf.helm.chart.content.v1.tar+gzip",
      Buffer.from("chart"),
    );
    const asManifest = (first: Content, layers: readonly Content[], fields: object = {}) => {
      const parts = { config: descriptorOf(first), layers: layers.map(descriptorOf), ...fields };
      return { config: first, layers, manifest: withFields(image.manifest, parts) };
    };
    const asIndex = (...entries: Content[]) => {
      const manifests = [...image.layers, ...entries, config].map(descriptorOf);
      return {
        config,
        layers: entries,
        manifest: withFields(buildIndex([image]).manifest, { manifests }),
      };
    };
    const rows = [
      ["manifest", asManifest(config, image.layers), true],
      ["index", asIndex(), true],
      ["image-config", asManifest(imageConfig, image.layers), false],
      ["image-config-alone", asManifest(imageConfig, []), false],
      ["chart", asManifest(config, [chart]), false],
      [
        "model",
        asManifest(config, image.layers, {
          artifactType: "application/vnd.cncf.model.manifest.v1+json",
        }),
        false,
      ],
      ["index-with-image", asIndex(image.manifest), false],
      [
        "image-as-layer",
        asIndex(content("application/vnd.oci.image.layer.v1.tar", image.manifest.bytes)),
        false,
      ],
    ] as const;
    for (const [tag, pushed, isAllowed] of rows) {
      await world.push(pushed, tag);
      assert.match(await world.pull(tag), isAllowed ? /^allowed$/ : /policy: unsigned/, tag);
    }
  },
);

signingTest("a project can leave out repositories, but not from a minimum", async (world) => {
  const { pull, api, setPolicy } = world;
  const excluding = (pattern: string) => ({ content_trust_excluded_repositories: pattern });
  for (const [pattern, expected] of [
    ["**/cache", /unsigned/],
    ["", /unsigned/],
    ["{app,**/cache}", /^allowed$/],
  ] as const) {
    await setPolicy(excluding(pattern));
    assert.match(await pull("v1"), expected, pattern);
  }
  const change = (pattern: string) => api("PUT /projects/team", { metadata: excluding(pattern) });
  assert.equal((await change("app,cache")).status, 400);
  const metadata = excluding("team/app");
  for (const refused of [
    await change("team/app"),
    await api("PUT /projects/team/metadatas/content_trust_excluded_repositories", metadata),
    await api("POST /projects", { project_name: "shop", metadata: excluding("{a,shop/**}") }),
  ])
    assert.match(JSON.stringify(refused.json), /patterns omit the project; use/);
  assert.equal((await change("[t]eam/app")).status, 200);
  const setMinimum = async (pattern: string) => {
    const metadata = { enable_content_trust_cosign: "true", ...excluding(pattern) };
    assert.equal((await api("PUT /system/policies/minimums", { metadata })).status, 200);
    world.pass(revalidateMs);
  };
  await setMinimum("");
  assert.match(await pull("v1"), /unsigned.*this minimum/);
  assert.match(JSON.stringify((await change("**")).json), /the system's minimums require/);
  await setMinimum("app");
  assert.equal((await change("app")).status, 200);
  assert.equal(await pull("v1"), "allowed");
});
