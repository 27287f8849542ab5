// Loads the container that release 0.6.0 left, with its blobs, its uncommitted block and a backup.

import { join } from "node:path";
import { test } from "node:test";
import { formatAddress } from "@sampan/server/config";
import {
  checkBlobsAndUploads,
  type Expected,
  type RecordedObject,
} from "../../compatibility/bucket.ts";
import { openFixture } from "../../compatibility/fixture.ts";
import { assertContent, createClient } from "../../compatibility/registry-client.ts";
import { registryRole } from "../../compatibility/sandbox.ts";
import { sampan } from "../../compatibility/terminal.ts";
import { createContainer, request } from "../azurite.ts";
import { given } from "../world.ts";

interface RecordedContainer {
  readonly objects: readonly RecordedObject[];
  readonly blocks: readonly {
    readonly key: string;
    readonly id: string;
    readonly base64: string;
  }[];
}

/** The data directory names this container. */
const container = "blobs";

test("a container of release 0.6.0", async (t) => {
  const fixture = await openFixture(t, "azure-0.6.0");
  const { sandbox, path, createEnv, read, withClock } = fixture;
  await load(await read<RecordedContainer>("container.json"));
  const { endpoint, account, key } = given;

  await t.test("has its blobs, and its uploads can be finished", () => {
    const blobs = `azure://${container}/registry`;
    const flags = { blobs, azureEndpoint: endpoint, azureAccount: account, azureKey: key };
    return checkBlobsAndUploads(fixture, flags, 3);
  });

  await t.test("has a backup that is restored to a disk", async () => {
    const data = join(path, "restored");
    const environment = {
      SAMPAN_BACKUP_AZURE_ENDPOINT: endpoint,
      SAMPAN_BACKUP_AZURE_ACCOUNT: account,
      SAMPAN_BACKUP_AZURE_KEY: key,
      SAMPAN_BACKUP_PASSPHRASE: "backup-passphrase",
    };
    const restore = ["backup", "restore", `azure://${container}/backup`, "--data", data];
    await withClock(() => sampan(restore, environment));
    const flags = { supernodeListen: "off" };
    const { listen } = await sandbox.start(registryRole(createEnv(), data, flags));
    const { content } = await read<Expected>("expected.json");
    await assertContent(createClient(`http://${formatAddress(listen)}`), content);
  });
});

async function load({ objects, blocks }: RecordedContainer): Promise<void> {
  const put = (path: string, base64: string, headers: Record<string, string> = {}) => {
    const body = Buffer.from(base64, "base64");
    return request(given, `${container}/${path}`, { method: "PUT", headers, body });
  };
  await createContainer(given, container);
  for (const { key, base64, metadata } of objects) {
    const named = Object.entries(metadata).map(([name, value]) => [`x-ms-meta-${name}`, value]);
    await put(key, base64, { "x-ms-blob-type": "BlockBlob", ...Object.fromEntries(named) });
  }
  for (const { key, id, base64 } of blocks)
    await put(`${key}?comp=block&blockid=${encodeURIComponent(id)}`, base64);
}
