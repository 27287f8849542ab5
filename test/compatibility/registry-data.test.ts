// Opens a data directory that the registry of release 0.1.0 wrote, which runs every migration since,
// and checks its content against what that release returned (expected.json in the archive).

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { formatAddress } from "@sampan/server/config";
import { assertContains } from "./contains.ts";
import {
  assertLogins,
  assertUndamaged,
  createClient,
  pushImage,
  type RecordedLogin,
  uploadBlob,
} from "./registry-client.ts";
import { createEnvAt, createSandbox, listenWhenFree, registryRole } from "./sandbox.ts";

interface Expected {
  readonly madeAt: string;
  /** Responses by path. */
  readonly views: Readonly<Record<string, unknown>>;
  readonly audit: readonly unknown[];
  readonly logins: readonly RecordedLogin[];
  readonly content: readonly (readonly [path: string, digest: string])[];
  readonly remote: { readonly id: number; readonly at: string; readonly login: string };
  /** The digest of an image in team/app that has an immutable tag. */
  readonly immutable: string;
  /** The path of a manifest that was deleted. */
  readonly deleted: string;
  readonly lastUserId: number;
  /** The ID of a finished garbage collection. */
  readonly job: number;
}

/**
 * Stands in for the remote registry that the data names. Its password is sealed to its address, so
 * this needs that very port. Returns the credentials it receives.
 */
async function startRemote(context: TestContext, address: string): Promise<string[]> {
  const logins: string[] = [];
  const server = createServer((request, response) => {
    const basic = request.headers.authorization?.replace("Basic ", "");
    if (basic !== undefined) logins.push(atob(basic));
    const headers = { "www-authenticate": 'Basic realm="remote"', connection: "close" };
    response.writeHead(basic === undefined ? 401 : 200, headers).end("{}");
  });
  await listenWhenFree(context, server, address);
  return logins;
}

test("a registry of release 0.1.0 opens with all its data", async (context) => {
  const sandbox = await createSandbox(context);
  const fixture = await sandbox.unpack("registry-fixture");
  const expected: Expected = JSON.parse(
    await readFile(join(fixture, "expected.json"), "utf8"),
    // Release 0.1.0 had no icons. They are not stored, but derived from an artifact's type.
    (key, value) => (key === "icon" && value === "" ? undefined : value),
  );
  const remoteLogins = await startRemote(context, expected.remote.at);
  const env = createEnvAt(Date.parse(expected.madeAt) + 60_000);
  const flags = { supernodeListen: "off", adminPassword: "not the stored one" };
  const { listen } = await sandbox.start(registryRole(env, join(fixture, "data"), flags));
  const send = createClient(`http://${formatAddress(listen)}`);

  await context.test("the migration has left a checkpoint of the released format", async () => {
    assert.deepEqual(await readdir(join(fixture, "data", "checkpoints")), ["format-2"]);
  });

  await context.test("projects, users, robots, artifacts and settings are as before", async () => {
    for (const [path, view] of Object.entries(expected.views)) {
      assertContains((await send("GET", path)).json(), view, path);
    }
    assert.equal((await send("GET", `system/gc/${expected.job}/log`)).status, 200);
  });

  await context.test("the audit log has its entries", async () => {
    const entries: unknown[] = (await send("GET", "auditlog-exts?page_size=100")).json();
    assertContains(entries.reverse().slice(0, expected.audit.length), expected.audit, "audit");
  });

  await context.test("manifests and blobs have their bytes", async () => {
    for (const [path, digest] of expected.content) {
      assert.equal(computeDigest((await send("GET", path)).bytes), digest, path);
    }
    assert.equal((await send("GET", expected.deleted)).status, 404);
  });

  await context.test("passwords, robot secrets and tokens grant what they did", async () => {
    await assertLogins(send, expected.logins);
  });

  await context.test("visibility, immutability, quota and restrictions still apply", async () => {
    assert.equal((await send("GET", "projects/open/repositories", { login: null })).status, 200);
    const immutable = `/v2/team/app/manifests/${expected.immutable}`;
    assert.equal((await send("DELETE", immutable)).status, 412);
    assert.equal((await uploadBlob(send, "team/app", Buffer.alloc(1024 * 1024))).status, 403);
    const project = { login: "alice:Test-pass-12345", body: { project_name: "mine" } };
    assert.equal((await send("POST", "projects", project)).status, 403);
  });

  await context.test("the sealed password of a remote registry opens", async () => {
    const ping = await send("POST", "registries/ping", { body: { id: expected.remote.id } });
    assert.equal(ping.status, 200);
    assert.equal(remoteLogins.at(-1), expected.remote.login);
  });

  await context.test("new users and images can be added", async () => {
    const body = {
      username: "later",
      email: "later@example.com",
      realname: "Later",
      password: "Test-pass-12345",
    };
    const location = (await send("POST", "users", { body })).headers.get("location");
    assert.ok(Number(location?.split("/").at(-1)) > expected.lastUserId, "an ID was reused");

    await pushImage(send, "team/app", "next");
  });

  await context.test("the store check and the audit chain find no damage", async () => {
    await assertUndamaged(send, expected.audit.length);
  });
});
