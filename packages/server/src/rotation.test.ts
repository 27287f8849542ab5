// Credentials that are replaced while they are in use, in the way that Kubernetes updates a Secret.

import { equal, ok, rejects } from "node:assert/strict";
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { health } from "@sampan/kv/proto";
import { routes, serveRpc } from "@sampan/kv/rpc";
import { connectRpc } from "@sampan/kv/rpc/client";
import { S3Objects, type S3Target } from "@sampan/oci/s3";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import { readFlags, resolveConfig } from "./config/config.ts";
import { followS3Keys } from "./config/secret-file.ts";
import { makeKeyPair } from "./http/testing/certificate.ts";
import { readIdentity } from "./kv/identity.ts";

const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });

function mountSecret<Name extends string>(t: TestContext, first: Record<Name, string>) {
  const directory = mkdtempSync(join(tmpdir(), "sampan-rotation-"));
  t.after(() => rmSync(directory, { recursive: true, maxRetries: 5 }));
  const update = (files: Record<Name, string>): void => {
    const version = mkdtempSync(join(directory, "..v"));
    for (const name of Object.keys(files) as Name[])
      writeFileSync(join(version, name), files[name]);
    symlinkSync(version, join(directory, "..next"));
    renameSync(join(directory, "..next"), join(directory, "..data"));
  };
  update(first);
  for (const name of Object.keys(first)) symlinkSync(`..data/${name}`, join(directory, name));
  return { update, path: (name: Name) => join(directory, name) };
}

async function untilItWorks(attempt: () => Promise<unknown>): Promise<void> {
  const fails = () =>
    attempt().then(
      () => false,
      () => true,
    );
  while (await fails()) await env.clock.sleep(50);
}

/** Returns a request to a bucket that accepts only the access key `new`. */
async function requestWith(t: TestContext, keys: Pick<S3Target, "readCredentials">) {
  const s3 = await startTestS3(env.clock, { bucket: "images", accessKeyId: "new" });
  const place = { bucket: "images", region: "r", endpoint: s3.endpoint, pathStyle: true };
  const objects = new S3Objects(env, { ...place, credentials: null, ...keys });
  t.after(async () => {
    objects.close();
    await s3.close();
  });
  return () => objects.head("absent");
}

test("S3 keys follow their files, and outlast an empty one", async (t) => {
  const secret = mountSecret(t, { id: "old", key: "a" });
  const files = { s3AccessKeyFile: secret.path("id"), s3SecretKeyFile: secret.path("key") };
  const resolved = resolveConfig([readFlags({ blobs: "s3://images", ...files })]);
  ok(resolved.ok);
  let skippedMs = 0;
  const monotonic = () => (skippedMs += 60_000);
  const hurried = { ...env, clock: { ...env.clock, monotonic } };
  const keys = await followS3Keys(hurried, resolved.value.config, "blobs");
  ok(keys.ok);
  const request = await requestWith(t, { readCredentials: keys.value });
  await rejects(request());
  secret.update({ id: "new", key: "b" });
  await untilItWorks(request);
  secret.update({ id: "newer", key: "" });
  await request();
});

test("S3 keys follow AWS's shared credentials file, even if it was empty at first", async (t) => {
  const profile = (id: string) => `[default]\naws_access_key_id=${id}\naws_secret_access_key=a\n`;
  const secret = mountSecret(t, { credentials: "", config: "" });
  for (const name of Object.keys(process.env)) if (/^AWS_/.test(name)) delete process.env[name];
  process.env["AWS_EC2_METADATA_DISABLED"] = "true";
  process.env["AWS_SHARED_CREDENTIALS_FILE"] = secret.path("credentials");
  process.env["AWS_CONFIG_FILE"] = secret.path("config");
  const request = await requestWith(t, {});
  await rejects(request());
  secret.update({ credentials: profile("old"), config: "" });
  await rejects(request());
  secret.update({ credentials: profile("new"), config: "" });
  await untilItWorks(request);
});

test("a KV node's ports and its existing clients follow a new certificate and CA", async (t) => {
  const issue = (name: string) => {
    const { certificate, key } = makeKeyPair({ name });
    return { certificate, key, ca: certificate };
  };
  const secret = mountSecret(t, issue("first.test"));
  const read = await readIdentity(env, {
    tlsCertificate: secret.path("certificate"),
    tlsKey: secret.path("key"),
    tlsCa: secret.path("ca"),
  });
  ok(read.ok && read.value !== null);
  const identity = read.value;
  const answers = routes(health.Health, { Check: () => ({ status: 1 }) });
  const address = { host: "127.0.0.1", port: 0 };
  const server = await serveRpc(env, answers, address, { pages: null, tls: identity.current });
  identity.renews(server);
  const target = { host: "localhost", port: server.port };
  const renewed = connectRpc(target, { tls: identity.asClient });
  const stale = connectRpc(target, { tls: identity.asClient() });
  const stopping = new AbortController();
  const running = identity.run(stopping.signal);
  t.after(async () => {
    stopping.abort();
    await running;
    renewed.close();
    stale.close();
    await server.drain(1_000);
  });
  const client = renewed.client(health.Health);

  const next = issue("localhost");
  secret.update(next);
  while (identity.current.clientAuthorities !== next.ca) await env.clock.sleep(50);
  equal((await client.Check({})).status, 1);
  await rejects(stale.client(health.Health).Check({}));
});
