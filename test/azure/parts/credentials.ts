// Each kind of credentials, in the forms that users give them. The other parts use the account key.

import { equal, match, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { get } from "node:https";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { issueCertificate } from "../../clients/registry/authority.ts";
import { isInstalled } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import { accountSas, containerSas, startAzurite } from "../azurite.ts";
import { clientId, startTokenServer, tenantId } from "../token-server.ts";
import {
  blobPath,
  createPlace,
  given,
  Installation,
  newFolder,
  type Place,
  type Settings,
  startInstallation,
} from "../world.ts";

/** It takes several blocks, and is too large for the registry's cache. */
const blob = randomBytes(12 << 20);

async function expectStored(
  t: TestContext,
  place: Place,
  credentials: Settings,
  secret: string,
): Promise<void> {
  const registry = await startInstallation(t, { ...place.location, ...credentials });
  await registry.pushBlob(blob);
  await registry.expectBlob(blob);
  ok((await place.list("blobs/")).some(({ bytes }) => bytes === blob.length));
  equal(await registry.stop(), 0);
  ok(!registry.log().includes(secret), "the log has the secret");
}

const signatureOf = (sas: string): string => sas.slice(sas.indexOf("sig=") + 4);

test("a SAS for the container, in a file", async (t) => {
  const place = await createPlace();
  const [sas, file] = [containerSas(given, place.target.container), join(newFolder(), "sas")];
  await writeFile(file, `?${sas}\n`);
  await expectStored(t, place, { SAMPAN_AZURE_SAS_FILE: file }, signatureOf(sas));
});

test("a SAS for the account, in Azure's variable", async (t) => {
  const sas = accountSas(given);
  await expectStored(t, await createPlace(), { AZURE_STORAGE_SAS_TOKEN: sas }, signatureOf(sas));
});

test("a key, in Azure's connection string", async (t) => {
  const { account, key, endpoint } = given;
  const text = `AccountName=${account};AccountKey=${key};BlobEndpoint=${endpoint};`;
  const place = await createPlace();
  const location = { SAMPAN_BLOBS: place.url };
  await expectStored(t, { ...place, location }, { AZURE_STORAGE_CONNECTION_STRING: text }, key);
});

const skip = !isInstalled("openssl") && "openssl is not installed";

test("workload identity", { skip }, async (context) => {
  const folder = newFolder();
  const tls = await issueCertificate(folder, "127.0.0.1");
  const azurite = await startAzurite({ tls });
  context.after(() => azurite.stop());
  const tokens = await startTokenServer(tls, "");
  context.after(() => tokens.close());
  const tokenFile = join(folder, "federated-token");
  const rotate = (): Promise<void> => {
    tokens.assertion = randomBytes(32).toString("hex");
    return writeFile(tokenFile, tokens.assertion);
  };
  await rotate();
  const identity = {
    NODE_EXTRA_CA_CERTS: tls.authority,
    AZURE_TENANT_ID: tenantId,
    AZURE_CLIENT_ID: clientId,
    AZURE_FEDERATED_TOKEN_FILE: tokenFile,
    AZURE_AUTHORITY_HOST: tokens.authorityHost,
  };
  const settings = async (): Promise<Settings> => ({
    ...(await createPlace(azurite)).location,
    ...identity,
  });

  await context.test("stores blobs, and does not fetch a token for each request", async (t) => {
    await expectStored(t, await createPlace(azurite), identity, tokens.assertion);
    ok(tokens.issued.length > 0 && tokens.issued.length <= 3, `${tokens.issued.length} tokens`);
  });

  await context.test("signs redirects with a user delegation key", async (t) => {
    const registry = await startInstallation(t, {
      ...(await settings()),
      SAMPAN_AZURE_REDIRECT: "10m",
    });
    await registry.pushBlob(blob);
    const { status, headers } = await registry.send({ method: "GET", path: blobPath(blob) }, 307);
    equal(status, 307);
    match(headers.location ?? "", /[?&]skoid=/);
    const [response] = await once(
      get(headers.location ?? "", { ca: await readFile(tls.authority) }),
      "response",
    );
    ok((await buffer(response)).equals(blob), `the signed URL gave ${response.statusCode}`);
  });

  await context.test(
    "renews a token that expires, with the federated token of that time",
    async (t) => {
      // A token that is this close to its end is due for renewal at once.
      tokens.lifetimeSeconds = 10;
      const registry = await startInstallation(t, await settings());
      await rotate();
      const before = tokens.issued.length;
      await waitFor(
        "a new token",
        async () => {
          await registry.pushBlob(randomBytes(100));
          return tokens.issued.length > before;
        },
        { timeoutMs: 60_000, pollMs: 1_000 },
      );
      await registry.pushBlob(blob);
      await registry.expectBlob(blob);
    },
  );

  await context.test("names a federated token that is refused, without quoting it", async (t) => {
    const refused = tokens.assertion;
    tokens.assertion = "another";
    const registry = new Installation(t, await settings());
    await rejects(registry.restart(), /exited with [1-9]/);
    match(registry.log(), /AADSTS70021/);
    ok(!registry.log().includes(refused));
  });
});
