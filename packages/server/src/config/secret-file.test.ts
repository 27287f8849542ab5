import { deepEqual, match, ok } from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { readEnvironment, readFlags, resolveConfig, settingNames, settings } from "./config.ts";
import { parseFile } from "./file.ts";
import { readRegistrySecrets, readSecretFile, secretNames } from "./secret-file.ts";

const directory = await mkdtemp(join(tmpdir(), "sampan-secret-"));
after(() => rm(directory, { recursive: true }));

async function write(name: string, content: string | Uint8Array): Promise<string> {
  await writeFile(join(directory, name), content);
  return join(directory, name);
}

test("every secret setting can be read from a file", () => {
  const secrets = settingNames.filter((name) => settings[name].kind.name === "secret");
  deepEqual(secrets, secretNames);
});

test("a BOM, line endings and blank lines are not part of the secret, but spaces are", async () => {
  const secret = " pä ss ";
  for (const content of [
    secret,
    `${secret}\n`,
    `\ufeff${secret}\r\n`,
    `\n${secret}\n \n`,
    Buffer.from(`\ufeff${secret}\r\n`, "utf16le"),
  ]) {
    const read = await readSecretFile(await write("good", content), "password");
    deepEqual(read, { ok: true, value: secret });
  }
});

test("an unusable file is named, and its content is not shown", async () => {
  const cases: [string, RegExp][] = [
    [await write("empty", "\r\n"), /empty: it is empty$/],
    [await write("lines", "hunter2\nhunter3\n"), /lines: it has several lines/],
    [await write("latin", Buffer.from("hunter2é", "latin1")), /latin: it is not valid UTF-8/],
    [await write("large", "hunter2".repeat(3_000)), /large: it is larger than 16384 bytes/],
    [join(directory, "missing"), /missing: no such file/],
    [directory, /it is a directory/],
    [`join_${"hunter2".repeat(10)}`, /expected the path/],
  ];
  for (const [path, expected] of cases) {
    const read = await readSecretFile(path, "password");
    ok(!read.ok && !read.error.includes("hunter"), path);
    match(read.error, expected);
  }
});

test("a file is named in the configuration file, a variable or a flag", async () => {
  const resolved = resolveConfig([
    await parseFile("sampan.yaml", `adminPasswordFile: ${await write("admin", "long-enough\n")}`),
    readEnvironment({ SAMPAN_S3_ACCESS_KEY_FILE: await write("access", "id\n") }, []),
    readFlags({ blobs: "s3://bucket", s3SecretKeyFile: await write("secret", "key\n") }),
  ]);
  ok(resolved.ok);
  deepEqual(resolved.value.warnings, []);
  const filled = await readRegistrySecrets(resolved.value.config);
  ok(filled.ok);
  const { adminPassword, s3AccessKey, s3SecretKey } = filled.value.config;
  deepEqual([adminPassword, s3AccessKey, s3SecretKey], ["long-enough", "id", "key"]);

  deepEqual(filled.value.warnings, []);
  await write("admin", "long-enough \n");
  const padded = await readRegistrySecrets(resolved.value.config);
  match(padded.ok ? padded.value.warnings.join() : "", /admin begins or ends with a space/);

  await write("admin", "7-chars\n");
  const short = await readRegistrySecrets(resolved.value.config);
  match(short.ok ? "" : short.error, /admin: it is too short; expected 8 to 128 characters$/);
});

test("one S3 key in a file needs the other key", () => {
  deepEqual(resolveConfig([readFlags({ blobs: "s3://bucket", s3SecretKeyFile: "key" })]), {
    ok: false,
    error: [
      "--s3-secret-key-file: S3 needs an access key and a secret key; set SAMPAN_S3_ACCESS_KEY " +
        "or --s3-access-key-file too",
    ],
  });
});
