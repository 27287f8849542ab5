import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { err, type Result } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import type { AzureTarget } from "@sampan/oci/objects";
import { azureSecretParts } from "./azure-secret.ts";
import { resolveAzureTarget } from "./azure-target.ts";
import { backupLocation, readBackupAccess } from "./backup.ts";
import { blobLocation, formatBucketLocation } from "./blob-location.ts";
import { type Config, readEnvironment, resolveConfig, withAzureAccount } from "./config.ts";
import { followAzureTarget } from "./secret-file.ts";
import { unusedByRegistry } from "./unused.ts";

type Variables = Readonly<Record<string, string>>;

const key = `SECRET${"a".repeat(80)}==`;
const otherKey = `SECRET${"b".repeat(80)}==`;
const token = "sp=rcwdl&sv=2022-11-02&sr=c&sig=SECRET%2Bs%3D";
const connection = `DefaultEndpointsProtocol=https;AccountName=acct;AccountKey=${key}`;
const account = { SAMPAN_AZURE_ACCOUNT: "acct" };
const pod = { AZURE_CLIENT_ID: "c", AZURE_TENANT_ID: "t", AZURE_FEDERATED_TOKEN_FILE: "/token" };

const resolveWith = (variables: Variables) =>
  resolveConfig([readEnvironment({ SAMPAN_BLOBS: "azure://images/eu", ...variables }, [])]);

function configOf(variables: Variables): Config {
  const resolved = resolveWith(variables);
  assert.ok(resolved.ok);
  return resolved.value.config;
}

function targetOf(variables: Variables): Result<AzureTarget, string> {
  const resolved = resolveWith(variables);
  if (!resolved.ok) return err(resolved.error.join("\n"));
  const { config } = resolved.value;
  assert.ok(config.blobs !== null);
  return resolveAzureTarget(config, config.blobs, "azure");
}

test("a location is accepted as people write it, and its stored form can be typed", () => {
  for (const [text, expected] of [
    ["azure://images", "azure://images/"],
    [" Azure://images/a/b/\n", "azure://images/a/b/"],
    ["azure://images@acct/eu/", "azure://images@acct/eu/"],
    ["azure://images@acct.blob.core.windows.net", "azure://images@acct/"],
    ["https://acct.blob.core.windows.net/images/eu", "azure://images@acct/eu/"],
  ] as const) {
    const parsed = blobLocation.parse(text);
    assert.equal(parsed.ok && parsed.value && formatBucketLocation(parsed.value), expected);
    assert.deepEqual(backupLocation.parse(text), parsed);
  }
  const containers = ["", "a", "Images", "a--b", "a.b", "images@", "images/../x", "images/a./b"];
  const others = ["azure:images", "az://images", "acct.blob.core.windows.net/images", connection];
  for (const text of [...containers.map((name) => `azure://${name}`), ...others]) {
    assert.equal(backupLocation.parse(text).ok, false, text);
  }
});

test("credentials are accepted as people paste them", () => {
  const common = { endpoint: "https://acct.blob.core.windows.net", account: "acct" };
  const byKey = { ...common, container: "images", credentials: { type: "key", key } };
  const bySas = { ...byKey, credentials: { type: "sas", token } };
  const identity = { type: "workload-identity", clientId: "c", tenantId: "t", tokenFile: "/token" };
  const credentials = { ...identity, authorityHost: "https://login.microsoftonline.com/" };
  const local = "http://127.0.0.1:10000/acct";
  const cases: readonly (readonly [Variables, object])[] = [
    [{ ...account, SAMPAN_AZURE_KEY: ` "${key}"\r\n` }, byKey],
    [{ SAMPAN_AZURE_KEY: connection }, byKey],
    [{ AZURE_STORAGE_ACCOUNT: "acct", AZURE_STORAGE_KEY: key, ...pod }, byKey],
    [{ AZURE_STORAGE_CONNECTION_STRING: `${connection};`, AZURE_STORAGE_KEY: key }, byKey],
    [
      { AZURE_STORAGE_CONNECTION_STRING: `${connection};EndpointSuffix=core.chinacloudapi.cn` },
      { ...byKey, endpoint: "https://acct.blob.core.chinacloudapi.cn" },
    ],
    [
      { SAMPAN_AZURE_ENDPOINT: `${local}/`, SAMPAN_AZURE_KEY: key },
      { ...byKey, endpoint: local },
    ],
    [{ ...account, SAMPAN_AZURE_SAS: `?${token}\n`, AZURE_STORAGE_KEY: "for another tool" }, bySas],
    [{ ...account, AZURE_STORAGE_SAS_TOKEN: token }, bySas],
    [{ ...account, SAMPAN_AZURE_SAS: decodeURIComponent(token) }, bySas],
    [{ ...account, SAMPAN_AZURE_SAS: token.replace("%2B", "+") }, bySas],
    [{ SAMPAN_AZURE_SAS: `${common.endpoint}/images?${token}` }, bySas],
    [
      { SAMPAN_AZURE_SAS: `BlobEndpoint=${common.endpoint}/;SharedAccessSignature=${token}` },
      bySas,
    ],
    [
      { ...account, ...pod },
      { ...byKey, credentials },
    ],
  ];
  for (const [variables, value] of cases)
    assert.deepEqual(targetOf(variables), { ok: true, value });
});

test("missing or conflicting settings are named without the secret", () => {
  const cases: readonly (readonly [Variables, RegExp])[] = [
    [{ SAMPAN_AZURE_KEY: key }, /set --azure-account/],
    [account, /no credentials for the account acct/],
    [{ SAMPAN_AZURE_ACCOUNT: "other", AZURE_STORAGE_CONNECTION_STRING: connection }, /is for acct/],
    [{ SAMPAN_AZURE_ACCOUNT: "other", SAMPAN_AZURE_KEY: connection }, /other, but .* names acct/],
    [{ ...account, SAMPAN_AZURE_KEY: key, SAMPAN_AZURE_SAS: token }, /different credentials/],
    [{ AZURE_STORAGE_CONNECTION_STRING: connection, AZURE_STORAGE_KEY: otherKey }, /different/],
    [{ ...account, SAMPAN_AZURE_KEY: token }, /is a SAS, not an account key/],
    [{ ...account, SAMPAN_AZURE_KEY: key.slice(0, -2) }, /copy the whole key/],
    [{ ...account, SAMPAN_AZURE_SAS: "sp=rcwdl" }, /is not a SAS/],
    [{ ...account, AZURE_STORAGE_KEY: key.repeat(100) }, /too long/],
    [{ ...account, SAMPAN_AZURE_SAS: token, SAMPAN_AZURE_REDIRECT: "5m" }, /cannot sign/],
    [{ ...account, ...pod, AZURE_CLIENT_ID: "" }, /needs a client ID/],
    [{ ...account, ...pod, AZURE_AUTHORITY_HOST: "http://login.test" }, /not an https URL/],
    [{ SAMPAN_AZURE_ACCOUNT: connection }, /not an account name/],
    [{ SAMPAN_AZURE_ENDPOINT: "https://acct.blob.core.windows.net/images" }, /has a container/],
    [{ SAMPAN_AZURE_ENDPOINT: "https://a.test/?sig=SECRET" }, /has a query/],
    [{ SAMPAN_BLOBS: "azure://images?account-key=SECRET" }, /their own settings/],
    [{ SAMPAN_BLOBS: "s3://images", ...account }, /no effect without Azure/],
    [{ SAMPAN_S3_REDIRECT: "5m" }, /use --azure-redirect/],
  ];
  for (const [variables, expected] of cases) {
    const target = targetOf(variables);
    assert.ok(!target.ok, String(expected));
    assert.match(target.error, expected);
    assert.doesNotMatch(target.error, /SECRET/);
  }
});

test("the account is part of the name of a blob store and of a backup location", async () => {
  const config = configOf({
    AZURE_STORAGE_CONNECTION_STRING: connection,
    SAMPAN_BACKUP_AZURE_ACCOUNT: "vault",
    SAMPAN_BACKUP_AZURE_SAS: token,
  });
  const located = await withAzureAccount(config);
  assert.ok(located.ok && located.value.blobs !== null && config.blobs !== null);
  assert.equal(formatBucketLocation(located.value.blobs), "azure://images@acct/eu/");
  const access = await readBackupAccess(config, config.blobs);
  assert.equal(access.ok && access.value.name, "azure://images@vault/eu/");
});

test("settings for another service cause a warning", () => {
  const config = configOf({ SAMPAN_BACKUP_TO: "/mnt", SAMPAN_BACKUP_AZURE_ACCOUNT: "vault" });
  assert.deepEqual(unusedByRegistry(config, true), [
    "the setting backupAzureAccount has no effect: backupTo is not in Azure",
  ]);
});

test("a key follows its file, but not to another account", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "azure-"));
  context.after(() => rm(folder, { recursive: true }));
  const path = join(folder, "key");
  await writeFile(path, `${connection}\n`);
  const real = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  let aheadMs = 0;
  const clock = { ...real.clock, monotonic: () => real.clock.monotonic() + aheadMs };
  const config = configOf({ SAMPAN_AZURE_KEY_FILE: path });
  assert.ok(config.blobs !== null);
  const place = { location: config.blobs, group: "azure" } as const;
  const target = await followAzureTarget({ ...real, clock }, config, place);
  assert.ok(target.ok);
  for (const text of [otherKey, "half a k", connection.replace("=acct", "=other")]) {
    await writeFile(path, text);
    aheadMs += 60_000;
    assert.deepEqual(await target.value.readCredentials?.(), { type: "key", key: otherKey });
  }
});

test("the parts of a secret include its key or signature alone", () => {
  assert.ok(azureSecretParts(connection).includes(key));
  assert.ok(azureSecretParts(`?${token}`).includes("SECRET%2Bs%3D"));
  assert.ok(azureSecretParts(`?${token}`).includes("SECRET+s="));
  assert.ok(azureSecretParts(decodeURIComponent(token)).includes("SECRET%2Bs%3D"));
});
