// A registry with its blobs and its backups in MinIO, which has a region and demands encryption.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { HeadObjectCommand, ListObjectsV2Command } from "@aws-sdk/client-s3";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check, Client } from "../client.ts";
import { sha256 } from "../registry/comparison.ts";
import { createImageSet } from "../registry/images.ts";
import { administrator, freeEndpoint, startSampanDaemon } from "../registry/registry-under-test.ts";
import { sampan } from "../swarm/cluster.ts";
import {
  aws,
  blobSettings,
  kmsKeyId,
  type Minio,
  minioNeeds,
  region,
  startMinio,
  user,
} from "./minio-server.ts";
import { createCopier, skopeoNeed } from "./skopeo-copy.ts";

export const minio: Client = {
  name: "minio",
  needs: [...minioNeeds, skopeoNeed],
  needsRoot: false,
  onlyWay: "http",
  notInShortRun: true,
  prepare,
};

type Variables = Readonly<Record<string, string>>;

/** Its largest layers have several parts, also in a backup. */
const imageMB = 36;

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { folder } = bench;
  const server = await startMinio(bench);
  const skopeo = await createCopier(folder, null);
  const image = await createImageSet(1, imageMB).large(folder);
  const endpoint = await freeEndpoint();
  const url = `http://${endpoint.host}`;
  const reference = `${endpoint.host}/library/app:v1`;
  const blobs = blobSettings(server);
  const encrypted = { ...blobs, SAMPAN_S3_ENCRYPTION: "sse-kms", SAMPAN_S3_KMS_KEY_ID: kmsKeyId };
  const login = { SAMPAN_URL: url, SAMPAN_PASSWORD: administrator.password };
  const passphrase = join(folder, "passphrase.txt");
  await writeFile(passphrase, "a passphrase for the backups\n");
  const backups = {
    ...aws,
    SAMPAN_BACKUP_S3_ENDPOINT: server.endpoint,
    SAMPAN_BACKUP_S3_ACCESS_KEY: user.accessKey,
    SAMPAN_BACKUP_S3_SECRET_KEY: user.secretKey,
    SAMPAN_BACKUP_PASSPHRASE_FILE: passphrase,
  };

  let stop = async (): Promise<void> => {};
  bench.atEnd(() => stop());
  const restart = async (name: string, environment: Variables): Promise<void> => {
    await stop();
    await mkdir(join(folder, name), { recursive: true });
    ({ stop } = await startSampanDaemon(join(folder, name), { ...endpoint, environment }));
  };

  return [
    {
      name: "refuses a registry in another region or without encryption, which names the setting",
      run: async () => {
        await rejects(restart("first", { ...encrypted, AWS_REGION: "eu-west-1" }), /set s3Region/);
        await rejects(restart("first", blobs), /check s3Encryption/);
      },
    },
    {
      name: "stores a pushed image with SSE-KMS, large layers in parts, in the region of AWS_REGION",
      run: async () => {
        await restart("first", encrypted);
        await skopeo.push(image, reference);
        await skopeo.pullBack(image, reference);
        await expectEncrypted(server, "images", `aws:kms arn:aws:kms:${kmsKeyId}`);
      },
    },
    {
      name: "serves pulls through redirects",
      run: async () => {
        const settings = {
          AWS_REGION: "eu-west-1",
          SAMPAN_S3_REGION: region,
          SAMPAN_S3_REDIRECT: "10m",
        };
        await restart("first", { ...encrypted, ...settings });
        await skopeo.pullBack(image, reference);
        const path = join(image.path, "blobs", ...image.digest.split(":"));
        const { digest } = JSON.parse(await readFile(path, "utf8")).layers[0];
        const headers = { authorization: `Basic ${btoa(`admin:${administrator.password}`)}` };
        const response = await fetch(`${url}/v2/library/app/blobs/${digest}`, { headers });
        equal(new URL(response.url).origin, server.endpoint);
        equal(sha256(Buffer.from(await response.arrayBuffer())), digest);
      },
    },
    {
      name: "stores a backup with SSE-S3, which is restored without that setting",
      run: async () => {
        const create = ["backup", "create", "s3://backups/sampan"];
        await rejects(sampan(create, { ...login, ...backups }), /AccessDenied.*the encryption/s);
        await sampan([...create, "--backup-s3-encryption", "sse-s3"], { ...login, ...backups });
        await expectEncrypted(server, "backups", "AES256");
        await sampan(["backup", "verify", "s3://backups/sampan"], backups);
        await mkdir(join(folder, "restored"));
        const data = join(folder, "restored", "data");
        await sampan(["backup", "restore", "s3://backups/sampan", "--data", data], backups);
        await restart("restored", {});
        await skopeo.pullBack(image, reference);
      },
    },
    {
      name: "loses the objects of a deleted image to garbage collection",
      run: async () => {
        await restart("first", {
          ...encrypted,
          SAMPAN_GC_GRACE: "10s",
          SAMPAN_TRASH_RETENTION: "off",
        });
        const left = () => listKeys(server, "images", "eu/blobs/");
        ok((await left()).length >= 5);
        await sampan(["artifact", "delete", "library/app:v1", "--yes"], login);
        await waitFor("garbage collection", left, {
          until: (keys) => keys.length === 0,
          pollMs: 500,
        });
      },
    },
  ];
}

async function listKeys({ s3 }: Minio, Bucket: string, Prefix = ""): Promise<string[]> {
  const { Contents = [] } = await s3.send(new ListObjectsV2Command({ Bucket, Prefix }));
  return Contents.map(({ Key = "" }) => Key);
}

/** Asserts that every object has this encryption, and that one was uploaded in parts. */
async function expectEncrypted(server: Minio, Bucket: string, expected: string): Promise<void> {
  const keys = await listKeys(server, Bucket);
  const heads = await Promise.all(
    keys.map((Key) => server.s3.send(new HeadObjectCommand({ Bucket, Key }))),
  );
  const kinds = heads.map((head) => [head.ServerSideEncryption, head.SSEKMSKeyId].join(" ").trim());
  deepEqual([...new Set(kinds)], [expected]);
  ok(
    heads.some(({ ETag = "" }) => /-[2-9]"$/.test(ETag)),
    "no object has several parts",
  );
}
