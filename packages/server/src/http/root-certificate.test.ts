import { equal } from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { readRootCertificate } from "./root-certificate.ts";
import { makeKeyPair } from "./testing/certificate.ts";

test("only a self-signed certificate is returned, never the key beside it", async (context) => {
  const directory = await mkdtemp(join(tmpdir(), "sampan-root-"));
  context.after(() => rm(directory, { recursive: true }));
  const file = join(directory, "tls.pem");
  const root = makeKeyPair({ name: "root.test" });
  // With another signature, a certificate is no longer self-signed.
  const { raw } = new X509Certificate(makeKeyPair({ name: "leaf.test" }).certificate);
  raw.writeUInt8(raw.readUInt8(raw.length - 1) ^ 1, raw.length - 1);
  const leaf = new X509Certificate(raw).toString();
  equal(await readRootCertificate(file), null);
  await writeFile(file, leaf);
  equal(await readRootCertificate(file), null);
  await writeFile(file, leaf + root.certificate + root.key);
  equal(await readRootCertificate(file), new X509Certificate(root.certificate).toString());
});
