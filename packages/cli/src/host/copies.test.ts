// Copies of a data directory and a restored backup, with a real replica and a real backup destination.

import assert from "node:assert/strict";
import { cp, readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { freeAddress } from "@sampan/env/testing/ports";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { createDirectory, password, type Running, run, up } from "../testing/running-server.ts";

const authorization = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;
const pollMs = 50;

async function send({ url }: Running, call: string, body?: object, type = "application/json") {
  const [method = "", path] = call.split(" ");
  const headers = { authorization, "content-type": type };
  const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) ?? null });
  assert.ok(response.ok, `${call}: ${await response.text()}`);
}

/** Returns the digest of a new image. */
async function push(site: Running, tag: string, note: string): Promise<string> {
  const blob = Buffer.from(JSON.stringify({ note }));
  const digest = computeDigest(blob);
  const upload = `POST /v2/library/app/blobs/uploads/?digest=${digest}`;
  await send(site, upload, { note }, "application/octet-stream");
  const config = { mediaType: mediaTypes.ociConfig, digest, size: blob.length };
  const manifest = { schemaVersion: 2, mediaType: mediaTypes.ociManifest, config, layers: [] };
  await send(site, `PUT /v2/library/app/manifests/${tag}`, manifest, mediaTypes.ociManifest);
  return computeDigest(Buffer.from(JSON.stringify(manifest)));
}

async function digestAt({ url }: Running, tag: string): Promise<string | null> {
  const request = { method: "HEAD", headers: { authorization, accept: mediaTypes.ociManifest } };
  const response = await fetch(`${url}/v2/library/app/manifests/${tag}`, request);
  return response.headers.get("docker-content-digest");
}

async function read({ url }: Running, path: string) {
  const response = await fetch(`${url}/api/v2.0/${path}`, { headers: { authorization } });
  return (await response.json()) as { readonly metadata: unknown };
}

function command({ url }: Running, ...argv: string[]) {
  const environment = { SAMPAN_URL: url, SAMPAN_USER: "admin", SAMPAN_PASSWORD: password };
  return run(argv, { environment });
}

test("copies and moves of a data directory", async (t) => {
  const root = await createDirectory(t);
  const addresses = new Map<string, string>();
  async function start(name: string, more: Record<string, string> = {}): Promise<Running> {
    const listen = addresses.get(name) ?? (await freeAddress());
    addresses.set(name, listen);
    const common = { SAMPAN_SUPERNODE_LISTEN: "off", SAMPAN_ADMIN_PASSWORD: password };
    const own = { SAMPAN_LISTEN: listen, SAMPAN_DEPLOYMENT_NAME: "production" };
    return await up(t, join(root, name), { ...common, ...own, ...more });
  }
  const replica = await start("replica");
  async function replicate(site: Running, tag: string, note = tag): Promise<string> {
    const digest = await push(site, tag, note);
    while ((await digestAt(replica, tag)) !== digest) await setTimeout(pollMs);
    return digest;
  }
  const backups = join(root, "backups");
  const backUp = (site: Running) => command(site, "backup", "create", backups, "--keep", "1");
  const countBackups = async () => (await readdir(join(backups, "backups"))).length;

  let production = await start("production");
  const credential = { type: "basic", access_key: "admin", access_secret: password };
  const endpoint = { name: "replica", type: "harbor", url: replica.url, credential };
  await send(production, "POST /api/v2.0/registries", endpoint);
  await send(production, "POST /api/v2.0/replication/policies", {
    name: "all",
    dest_registry: { id: 1 },
    trigger: { type: "event_based" },
    enabled: true,
    override: true,
    replicate_deletion: true,
  });
  const kept = [await replicate(production, "1.0"), await replicate(production, "stable")];
  assert.equal((await backUp(production)).code, 0);
  await production.stop();
  for (const name of ["staging", "disconnected"]) {
    await cp(join(root, "production"), join(root, name), { recursive: true });
  }

  for (const [name, ...flags] of [["restored"], ["replacement", "--connect"]] as const) {
    const restored = await run(
      ["backup", "restore", backups, "--data", join(root, name), ...flags],
      {},
    );
    assert.equal(restored.code, 0, restored.err);
    assert.equal(restored.out.includes("sampan store connect"), flags.length === 0);
  }

  /** Changes both images in the copy, and lets `sender` replicate as a measure of progress. */
  async function assertHarmless(copy: Running, note: string, sender = copy): Promise<void> {
    await send(copy, "DELETE /api/v2.0/projects/library/repositories/app/artifacts/1.0");
    await push(copy, "stable", note);
    assert.match((await backUp(copy)).err, /no old backups were removed: on hold/);
    await replicate(sender, `after-${note}`);
    assert.deepEqual([await digestAt(replica, "1.0"), await digestAt(replica, "stable")], kept);
  }

  await t.test("a disconnected copy needs no original, and remembers the setting", async () => {
    const marked = await start("disconnected", { SAMPAN_DISCONNECTED: "true" });
    await marked.stop();
    assert.match(marked.terminal.logs(), /is a disconnected copy.*sampan store connect/);
    const copy = await start("disconnected");
    production = await start("production");
    await assertHarmless(copy, "disconnected", production);
    await copy.stop();
  });

  await t.test("a restored backup only adds, and leaves the replica's rules alone", async () => {
    const restored = await start("restored");
    await assertHarmless(restored, "restored");
    assert.match((await command(restored, "doctor")).out, /restored from a backup.*store connect/s);
    assert.doesNotMatch((await command(production, "doctor")).out, /be a copy/);
    const before = await read(replica, "projects/library");
    await send(restored, "PUT /api/v2.0/projects/library", { metadata: { prevent_vul: "true" } });
    await push(restored, "guarded", "guarded");
    const isHeld = async () =>
      /changing the rules/.test((await command(restored, "replication", "status", "all")).out);
    while (!(await isHeld())) await setTimeout(pollMs);
    assert.deepEqual((await read(replica, "projects/library")).metadata, before.metadata);
    assert.equal(await digestAt(replica, "guarded"), null);
    await restored.stop();
  });

  await t.test("a copy of a stopped original only adds until it is connected", async () => {
    await production.stop();
    const staging = await start("staging");
    await assertHarmless(staging, "staging");
    assert.equal(await countBackups(), 4);
    assert.match((await command(staging, "doctor")).out, /new storage location.*store connect/s);
    assert.equal((await command(staging, "store", "connect", "--yes")).code, 0);
    while ((await digestAt(replica, "stable")) === kept[1]) await setTimeout(pollMs);
    while ((await digestAt(replica, "1.0")) !== null) await setTimeout(pollMs);
    await staging.stop();
  });

  await t.test("the original goes on at a new address", async () => {
    addresses.delete("production");
    production = await start("production");
    await replicate(production, "stable", "rescheduled");
    assert.match((await backUp(production)).out, /deleted\s+1 older backup/);
    await production.stop();
  });

  // The same directory has the path, inode numbers and creation times of a snapshot.
  async function assertSnapshotAdds(note: string, settings: Record<string, string>): Promise<void> {
    const before = await digestAt(replica, "stable");
    const started = await start("production", settings);
    const snapshot = { ...started, url: `http://${addresses.get("production")}` };
    await push(snapshot, "stable", note);
    await replicate(snapshot, `after-${note}`);
    assert.equal(await digestAt(replica, "stable"), before);
    assert.match((await backUp(snapshot)).err, /no old backups were removed: on hold/);
    assert.match((await command(snapshot, "doctor")).out, /new storage location.*store connect/s);
    assert.equal((await command(snapshot, "store", "connect", "--yes")).code, 0);
    await replicate(snapshot, "stable", `confirmed-${note}`);
    await snapshot.stop();
  }
  const staging = { SAMPAN_DEPLOYMENT_NAME: "staging", SAMPAN_EXTERNAL_URL: "https://a.test" };

  await t.test("a snapshot of a stopped original in another deployment only adds", () =>
    assertSnapshotAdds("deployment", staging),
  );

  await t.test("a snapshot of a stopped original with another public host only adds", () =>
    assertSnapshotAdds("host", { ...staging, SAMPAN_EXTERNAL_URL: "https://b.test" }),
  );

  await t.test("a restore that was confirmed at once overwrites", async () => {
    const replacement = await start("replacement");
    await replicate(replacement, "stable", "replacement");
    assert.doesNotMatch((await command(replacement, "doctor")).out, /be a copy/);
    await replacement.stop();
  });
});
