// Replicas follow the rules of their sources, between whole registries.

import assert from "node:assert/strict";
import test, { type TestContext } from "node:test";
import {
  probeHeader,
  storedDigestHeader,
  tagVersionHeader,
  uncountedHeaders,
} from "@sampan/oci/model";
import { buildImage, content } from "@sampan/oci/testing";
import { buildCosignSignature, createTestKey, type TestKey } from "@sampan/trust/testing";
import { problemsOf as findingsOf } from "../../../access/api/testing/findings.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { listValues } from "../../../base/meta/table-scans.ts";
import { projectRecords } from "../../../base/settings/projects/tables.store.ts";
import type { PolicyFields } from "../policies/policy.core.ts";
import { replicationRules } from "../replication.health.ts";
import { caughtUp, openSite, runPolicy, type Site, until } from "../testing/sites.ts";
import { policyLinks } from "./tables.store.ts";

const release = createTestKey("release");
const next = createTestKey("next");
const cosign = { enable_content_trust_cosign: "true" };
const manual = { trigger: { type: "manual" } } as const;

const openSites = (t: TestContext) => Promise.all([openSite(t), openSite(t)]);
const link = (from: Site, to: Site, fields: Partial<PolicyFields> = {}) =>
  from.link({ url: to.url, type: "harbor" }, fields);
const create = (site: Site, name: string, metadata: object = {}) =>
  site.api("POST", "/projects", { project_name: name, metadata });
const set = (site: Site, metadata: object) => site.api("PUT", "/projects/prod", { metadata });
const trust = (site: Site, { signer }: TestKey, scope = "/projects/prod") =>
  site.api("POST", `${scope}/signers`, {
    name: signer.name,
    type: "key",
    public_key: signer.publicKey,
  });

// biome-ignore lint/suspicious/noExplicitAny: the tests look into bodies of any form
async function get(site: Site, path: string): Promise<any> {
  return (await fetch(`${site.url}/api/v2.0/projects/${path}`)).json();
}
const metadataOf = async (site: Site, name = "prod") => (await get(site, name)).metadata ?? {};
const signersOf = async (site: Site) =>
  (await get(site, "prod/signers")).map(({ name }: { name: string }) => name).sort();
const problemsOf = async (site: Site) =>
  (
    await withSnapshot(site.store, (at) =>
      listValues(at, policyLinks, policyLinks.range({ policy: 1 })),
    )
  ).map((it) => it.problem);

async function pull(site: Site, tag: string): Promise<number> {
  const response = await fetch(`${site.url}/v2/prod/app/manifests/${tag}`);
  await response.arrayBuffer();
  return response.status;
}

/** Rewrites the project's record as release 0.6.0 stored it. */
async function unmark(site: Site, fields: object = {}): Promise<void> {
  await site.store.transact(async (transaction) => {
    const name = "prod" as ProjectName;
    const { marksReplicas: _, ...old } =
      (await projectRecords.get(transaction, name)) ?? assert.fail();
    projectRecords.put(transaction, name, { ...old, ...fields });
  });
}

async function run(site: Site, policy: { readonly id: number }): Promise<void> {
  const execution = await runPolicy(site, policy.id);
  assert.equal(
    execution.status,
    "Succeed",
    JSON.stringify(await site.replication.listTasks(execution.id)),
  );
}

test("a replica denies what its source denies, until the signature arrives", async (t) => {
  const [main, second] = await openSites(t);
  await create(main, "prod", { ...cosign, public: "true" });
  await trust(main, release, "/system");
  const layer = content("application/vnd.oci.image.layer.v1.tar", Buffer.from("app"));
  const image = buildImage([{ ...layer, diffId: layer.digest }]);
  await main.pushModel("prod/app:v1", image);
  await main.push("prod/app:old", "old");
  const policy = await link(main, second);
  await caughtUp(main, policy.id);
  assert.equal(await pull(second, "v1"), 412);
  assert.equal((await metadataOf(second)).public, "true");
  const head = async (headers: Record<string, string>) =>
    (await fetch(`${second.url}/v2/prod/app/manifests/v1`, { method: "HEAD", headers })).status;
  assert.equal(await head(uncountedHeaders), 200);
  assert.equal(await head({ ...uncountedHeaders, [probeHeader]: "true" }), 412);

  const { manifest, blobs, tag } = buildCosignSignature(image.manifest, release);
  const [config = assert.fail(), ...layers] = blobs;
  await main.pushModel(`prod/app:${tag ?? manifest.digest}`, {
    manifest,
    config,
    layers,
  });
  await until(async () => (await pull(second, "v1")) === 200);

  // The policy does not keep replication from deleting a denied image.
  const old = (await main.digestOf("prod/app", "old")) ?? assert.fail();
  await main.remove("prod/app", old);
  await until(async () => (await second.digestOf("prod/app", old)) === null);

  // No image changes here.
  await main.api("DELETE", "/system/signers/release");
  await until(async () => (await pull(second, "v1")) === 412);
});

for (const direction of ["push", "pull"] as const) {
  for (const first of ["source", "replica"] as const) {
    test(`${direction}: both sites change the rules, the ${first} first`, async (t) => {
      const [main, second] = await openSites(t);
      await create(main, "prod", { internal: "true" });
      await trust(main, release);
      await main.push("prod/app:v1", "app");
      const [owner, other] = direction === "push" ? [main, second] : [second, main];
      const policy = await link(owner, other, { ...manual, direction });
      await run(owner, policy);
      assert.equal((await metadataOf(second)).internal, "true");
      assert.deepEqual(await signersOf(second), ["release"]);

      const changes = [
        async () => {
          await set(main, { public: "true", severity: "low", auto_scan: "true" });
          await main.api("DELETE", "/projects/prod/signers/release");
          await trust(main, next);
          await until(async () => (await signersOf(second)).includes("next"));
        },
        async () => {
          await set(second, { public: "false", internal: "false", severity: "high" });
          await trust(second, createTestKey("local"));
        },
      ];
      for (const change of first === "source" ? changes : changes.reverse()) await change();
      await set(main, cosign);
      await until(async () => (await metadataOf(second)).enable_content_trust_cosign === "true");
      const metadata = { ...cosign, auto_scan: "true" };
      assert.deepEqual(await metadataOf(second), {
        ...metadata,
        public: "false",
        severity: "high",
      });
      assert.deepEqual(await signersOf(second), ["local", "next"]);
      const { own } = await get(second, "prod/following");
      assert.deepEqual(own, ["severity", "signer local", "visibility"]);

      await second.api("PUT", "/projects/prod/following");
      assert.deepEqual(await metadataOf(second), { ...metadata, public: "true", severity: "low" });
      assert.deepEqual(await signersOf(second), ["next"]);
    });
  }
}

test("a flattened project is as strict as its strictest source", async (t) => {
  const [main, second] = await openSites(t);
  await create(main, "open", { public: "true" });
  await main.push("open/web:v1", "web");
  const policy = await link(main, second, { ...manual, destNamespace: "prod" });
  await run(main, policy);
  assert.equal((await metadataOf(second)).public, "true");
  await create(main, "closed", cosign);
  await main.push("closed/app:v1", "app");
  await run(main, policy);
  assert.deepEqual(await metadataOf(second), { ...cosign, public: "false" });
  assert.equal(await pull(second, "v1"), 412);
});

test("sites that all replicate to each other follow the first, also when it lifts a rule", async (t) => {
  const sites = await Promise.all([openSite(t), openSite(t), openSite(t)]);
  const [main, ...replicas] = sites;
  await create(main, "prod", cosign);
  await main.push("prod/app:v1", "app");
  for (const from of sites) {
    for (const to of sites) if (from !== to) await run(from, await link(from, to, manual));
  }
  await set(main, { enable_content_trust_cosign: "false" });
  for (const site of replicas) await until(async () => (await pull(site, "v1")) === 200);
  assert.equal((await get(main, "prod/following")).follows, false);
});

test("an existing project is left alone, unless an older release replicated into it", async (t) => {
  const [main, second] = await openSites(t);
  await create(main, "prod", { ...cosign, public: "true" });
  await main.push("prod/app:v1", "app");
  const policy = await link(main, second, manual);
  await second.api("POST", "/projects", { project_name: "prod", use_defaults: "settings" });
  await run(main, policy);
  assert.deepEqual(await metadataOf(second), { public: "false" });
  assert.match(String(await problemsOf(main)), /without enable_content_trust_cosign/);

  await unmark(second);
  await set(main, { auto_scan: "true" });
  await until(async () => String(await problemsOf(main)) === "");
  assert.deepEqual(await metadataOf(second), { ...cosign, auto_scan: "true", public: "false" });
});

for (const direction of ["push", "pull"] as const) {
  test(`${direction}: an upgrade denies no replica for a missing scan or signature`, async (t) => {
    const [main, second] = await openSites(t);
    await create(main, "prod", { ...cosign, prevent_vul: "true" });
    const [owner, other] = direction === "push" ? [main, second] : [second, main];
    const policy = await link(owner, other, { ...manual, direction, platforms: ["linux/amd64"] });
    await second.api("POST", "/projects", { project_name: "prod", use_defaults: "settings" });
    await second.push("prod/app:v1", "app");
    await unmark(second, direction === "pull" ? { owner: policy.creator, ownerId: 0 } : {});
    await main.push("prod/app:v1", "app");
    await runPolicy(owner, policy.id);
    assert.match(
      String(await problemsOf(owner)),
      /without prevent_vul and enable_content_trust_cosign/,
    );
    assert.equal(await pull(second, "v1"), 200);
    assert.equal((await metadataOf(second)).auto_scan, "true");

    await second.api("PUT", "/projects/prod/following");
    await until(async () => (await pull(second, "v1")) === 412);
  });
}

test("a block scans the images that both sites had before, and those that arrive later", async (t) => {
  const [main, second] = await openSites(t);
  const isScanned = async (site: Site, tag: string, project = "prod") => {
    const path = `${project}/repositories/app/artifacts/${tag}?with_scan_overview=true`;
    return Object.keys((await get(site, path)).scan_overview ?? {}).length > 0;
  };
  for (const name of ["prod", "prod-2", "web"]) {
    await create(main, name);
    await main.push(`${name}/app:old`, name);
  }
  const policy = await link(main, second);
  await caughtUp(main, policy.id);
  await set(second, { auto_scan: "true" });
  await set(main, { severity: "high" });
  await until(async () => (await get(second, "prod/following")).own.includes("auto_scan"));
  await until(async () => (await metadataOf(second)).severity === "high");
  await set(second, { auto_scan: "false" });

  await set(main, { prevent_vul: "true" });
  await until(() => isScanned(second, "old"));
  await main.push("prod/app:new", "new");
  await until(() => isScanned(second, "new"));
  assert.equal(await isScanned(main, "old"), false);
  await set(main, { auto_scan: "true" });
  for (const tag of ["old", "new"]) await until(() => isScanned(main, tag));

  await main.api("PUT", "/projects/web", { metadata: { auto_scan: "true" } });
  await main.api("PUT", "/system/policies/minimums", { metadata: { prevent_vul: "true" } });
  await until(() => isScanned(main, "old", "web"));
  assert.equal(await isScanned(main, "old", "prod-2"), false);
});

/** Pushes an index of two platforms, and signs only the index. */
async function pushSigned(site: Site, tag: string) {
  const children = [];
  for (const architecture of ["amd64", "arm64"]) {
    const platform = { os: "linux", architecture };
    children.push({ ...(await site.push("prod/app", tag, {}, platform)), platform });
  }
  const index = await site.pushIndex(`prod/app:${tag}`, children);
  const bytes = Buffer.from(
    JSON.stringify({ schemaVersion: 2, mediaType: index.mediaType, manifests: children }),
  );
  const signature = buildCosignSignature(content(index.mediaType, bytes), release);
  const [config = assert.fail(), ...layers] = signature.blobs;
  const { manifest } = signature;
  await site.pushModel(`prod/app:${signature.tag ?? manifest.digest}`, {
    manifest,
    config,
    layers,
  });
  return { index, children };
}

for (const direction of ["push", "pull"] as const) {
  test(`${direction}: a new replica that requires signatures gets whole indexes`, async (t) => {
    const [main, second] = await openSites(t);
    await create(main, "prod", cosign);
    await trust(main, release);
    const { children } = await pushSigned(main, "v1");
    await main.pushIndex("prod/app:unsigned", [...children].reverse());
    await main.push("prod/app:arm", "arm", {}, { os: "linux", architecture: "arm64" });
    const [owner, other] = direction === "push" ? [main, second] : [second, main];
    const policy = await link(owner, other, { ...manual, direction, platforms: ["linux/amd64"] });
    // The source itself denies its unsigned images to a pull policy.
    await runPolicy(owner, policy.id);
    assert.equal(await pull(second, "v1"), 200);
    assert.equal(await pull(second, children[0]?.digest ?? ""), 200);
    assert.equal(await pull(second, "unsigned"), direction === "push" ? 412 : 404);
    assert.equal(await pull(second, "arm"), 404);
    assert.equal(await findingsOf(owner, replicationRules), "");
  });
}

for (const type of ["event_based", "manual"] as const) {
  test(`${type}: reduced indexes are replaced once the source requires signatures`, async (t) => {
    const [main, second] = await openSites(t);
    await create(main, "prod");
    await trust(main, release);
    const { index } = await pushSigned(main, "v1");
    const fields = { trigger: { type }, override: false, platforms: ["linux/amd64"] };
    const policy = await link(main, second, fields);
    await run(main, policy);
    assert.notEqual((await second.digestOf("prod/app", "v1")) ?? index.digest, index.digest);

    await set(main, cosign);
    if (type === "manual") {
      assert.match(await until(() => findingsOf(main, replicationRules)), /replication run/);
      await run(main, policy);
    }
    await until(async () => (await second.digestOf("prod/app", "v1")) === index.digest);
    await until(async () => (await pull(second, "v1")) === 200);
    assert.equal(await findingsOf(main, replicationRules), "");
  });
}

test("a deletion spares the replica's own tag although its image is denied there", async (t) => {
  const [main, second] = await openSites(t);
  await create(second, "prod", cosign);
  const own = await second.push("prod/app:v1", "own");
  await create(main, "prod");
  await main.push("prod/app:v1", "app");
  const policy = await link(main, second, { override: false });
  await caughtUp(main, policy.id);
  const versionAt = async (site: Site) => {
    const headers = { ...uncountedHeaders, [tagVersionHeader]: "?" };
    const head = await fetch(`${site.url}/v2/prod/app/manifests/v1`, { method: "HEAD", headers });
    return Number(head.headers.get(tagVersionHeader));
  };
  const deletedVersion = (await versionAt(main)) + 1;
  await main.remove("prod/app", "v1");
  await caughtUp(main, policy.id);
  assert.equal(await versionAt(second), deletedVersion);
  assert.equal(await second.digestOf("prod/app", "v1"), own.digest);
  assert.equal(await pull(second, "v1"), 412);

  const put = async (path: string, digest: string, body = "") => {
    const init = { method: "PUT", headers: { [storedDigestHeader]: digest }, body };
    const response = await fetch(`${second.url}/v2/prod/${path}`, init);
    await response.arrayBuffer();
    return response.status;
  };
  assert.equal(await put("other/manifests/v1", own.digest), 404);
  assert.equal(await put("app/manifests/v2", "v1"), 400);
  assert.equal(await put("app/manifests/v2", own.digest, "{}"), 400);
});

test("a registry that cannot follow gets a private project with the enforced policies", async (t) => {
  const [main, second] = await openSites(t);
  second.faults.intercept = (request, response) => {
    const isUnknown = request.url?.endsWith("/rules") === true;
    if (isUnknown) response.writeHead(404).end();
    return isUnknown;
  };
  const logging = { prevent_vul: "true", prevent_vul_audit_only: "true" };
  await create(main, "prod", { ...cosign, ...logging, public: "true" });
  await main.push("prod/app:v1", "app");
  const { id } = await runPolicy(main, (await link(main, second, manual)).id);
  assert.deepEqual(await metadataOf(second), { ...cosign, public: "false" });
  assert.match(
    (await main.replication.readLog(id, 1)) ?? "",
    /warning: .* cannot follow the rules/,
  );
});
