import assert from "node:assert/strict";
import test from "node:test";
import {
  by,
  caughtUp,
  openPeer,
  openPlainPeer,
  openSite,
  runPolicy,
  type Site,
} from "../testing/sites.ts";

const app = "library/app";
const platforms = ["linux/arm64/v8"];
const manual = { type: "manual" } as const;

/** Pushes a signed index of two signed images and their attestations, in BuildKit's order. */
async function build(site: Pick<Site, "push" | "pushIndex">, name: string) {
  async function image(architecture: string) {
    const platform = { os: "linux", architecture };
    const unknown = { os: "unknown", architecture: "unknown" };
    const own = await site.push(app, name, {}, platform);
    const attestation = await site.push(app, own.digest, {}, unknown);
    const annotations = { "vnd.docker.reference.digest": own.digest };
    const signature = await site.push(app, "signature", { subject: own });
    const children = [
      { ...own, platform },
      { ...attestation, platform: unknown, annotations },
    ];
    return { children, digests: [own, attestation, signature].map(({ digest }) => digest) };
  }
  const [amd, arm] = [await image("amd64"), await image("arm64")];
  const index = await site.pushIndex(name, [...amd.children, ...arm.children]);
  const signature = await site.push(app, "signature", { subject: index });
  const tag = `${index.digest.replace(":", "-")}.sig`;
  await site.push(`${app}:${tag}`, tag);
  return {
    index: index.digest,
    kept: arm.digests,
    dropped: [...amd.digests, index.digest, signature.digest, tag],
  };
}

async function checkReduced(
  site: Pick<Site, "digestOf">,
  built: Awaited<ReturnType<typeof build>>,
) {
  for (const digest of built.kept) assert.equal(await site.digestOf(app, digest), digest);
  for (const reference of built.dropped) assert.equal(await site.digestOf(app, reference), null);
}

test("a policy pushes only its platforms, copies nothing again and deletes its reduced index", async (t) => {
  const [site, peer] = [await openSite(t), await openPlainPeer(t)];
  const { id, name, registryId } = await site.link(peer, { platforms });
  const [tagged, untagged] = [await build(site, `${app}:v1`), await build(site, app)];
  await site.push(`${app}:amd`, "single", {}, { os: "linux", architecture: "amd64" });
  const other = await site.push(`${app}:chart`, "for no platform");
  await caughtUp(site, id);
  for (const built of [tagged, untagged]) await checkReduced(peer, built);
  assert.deepEqual(
    [await peer.digestOf(app, "amd"), await peer.digestOf(app, "chart")],
    [null, other.digest],
  );
  const reduced = (await peer.digestOf(app, "v1")) ?? assert.fail();

  peer.requests.length = 0;
  const run = await runPolicy(site, id);
  assert.deepEqual([run.status, peer.requests.filter((line) => /^P/.test(line))], ["Succeed", []]);
  const [task] = await site.replication.listTasks(run.id);
  assert.match(
    (await site.replication.readLog(run.id, task?.id ?? 0)) ?? "",
    /reduced to linux.arm64.*signatures/,
  );
  assert.deepEqual(await site.replication.dryRun(id), {
    ok: true,
    value: { items: [], upToDate: 3, isTruncated: false },
  });

  await site.api("DELETE", "/projects/library/repositories/app/artifacts/v1");
  await caughtUp(site, id);
  for (const reference of ["v1", reduced]) assert.equal(await peer.digestOf(app, reference), null);

  const save = async (fields: object) => {
    await site.api("PUT", `/replication/policies/${id}`, {
      name,
      dest_registry: { id: registryId },
      ...fields,
    });
    return (await site.replication.findPolicy(id))?.platforms;
  };
  assert.deepEqual(await save({}), platforms);
  assert.deepEqual(await save({ platforms: ["Linux/x86_64"] }), ["linux/amd64"]);
  await assert.rejects(save({ platforms: ["linux/armv7"] }), /invalid platform/);
  assert.deepEqual(await save({ platforms: [] }), []);
});

test("a policy pulls by expression, range and platform, and its dry run names the new digest", async (t) => {
  const [site, peer] = [await openSite(t), await openPeer(t)];
  const built = await build(peer, `${app}:v1.2.0`);
  for (const name of [`${app}:2.0.0`, "library/apple:1.0.0"]) await peer.push(name, name);
  const filters = [
    { type: "name", value: "regex:library/ap{1,2}" },
    { type: "tag", value: "semver:1.x" },
  ] as const;
  const { id } = await site.link(peer, { direction: "pull", trigger: manual, platforms, filters });
  const preview = await site.replication.dryRun(id);
  assert.equal((await runPolicy(site, id)).status, "Succeed");
  await checkReduced(site, built);
  assert.ok(preview.ok && preview.value.items.length === 1);
  assert.ok(
    preview.value.items[0]?.message.includes(`becomes ${await site.digestOf(app, "v1.2.0")}`),
  );
});

test("between two sites a reduced index never replaces the full one", async (t) => {
  const [hub, edge] = [await openSite(t), await openSite(t)];
  const [out, back] = [await hub.link(edge, { platforms }), await edge.link(hub)];
  const [fromHub, fromEdge] = [await build(hub, `${app}:hub`), await build(edge, `${app}:edge`)];
  async function settle() {
    await caughtUp(hub, out.id);
    await caughtUp(edge, back.id);
    await caughtUp(hub, out.id);
    assert.equal(await hub.digestOf(app, "hub"), fromHub.index);
    assert.equal(await edge.digestOf(app, "edge"), fromEdge.index);
  }
  await settle();
  await checkReduced(edge, fromHub);
  await edge.api("POST", "/projects/library/repositories/app/artifacts/hub/tags", { name: "prod" });
  assert.equal((await runPolicy(edge, back.id)).status, "Succeed");
  assert.equal((await runPolicy(hub, out.id)).status, "Succeed");
  await settle();
  assert.equal(await hub.digestOf(app, "prod"), fromHub.index);

  // One of the first two changes leads to the lower digest, which loses at an equal version.
  for (const changed of [["linux/amd64"], platforms, []]) {
    const before = await edge.digestOf(app, "hub");
    assert.ok(
      (await hub.replication.updatePolicy(out.id, { ...out, platforms: changed }, by())).ok,
    );
    await settle();
    assert.notEqual(await edge.digestOf(app, "hub"), before);
  }
  assert.equal(await edge.digestOf(app, "hub"), fromHub.index);
});
