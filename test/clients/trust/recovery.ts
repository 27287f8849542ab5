// Follows docs/guides/recovery.md after all metadata was deleted, with a backup and without one.
// Each time, skopeo pulls every tag with its old digest, and cosign verifies the signatures.

import { deepEqual, rejects } from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { randomImage, randomIndex, seededRandom, writeLayout } from "@sampan/oci/testing";
import { run } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { expectSameBlobs } from "../registry/comparison.ts";
import {
  containersEnvironment,
  credentials,
  pushWithSkopeo,
  refusal,
} from "../registry/containers-tools.ts";
import type { Layout } from "../registry/images.ts";
import {
  administrator,
  freeEndpoint,
  sampanProgram,
  startSampanDaemon,
} from "../registry/registry-under-test.ts";
import { blobSettings, minioNeeds, startMinio } from "../servers/minio-server.ts";
import { skopeoNeed } from "../servers/skopeo-copy.ts";
import { type CosignForm, startCosign } from "./cosign.ts";
import { cosignNeeds } from "./tools.ts";

const onDisk: Client = {
  name: "recovery-disk",
  group: "recovery",
  needs: [skopeoNeed, ...cosignNeeds],
  needsRoot: false,
  onlyWay: "http",
  mayBeMissing: true,
  // CI has the recovery simulation and the tests of `store rebuild`.
  notInShortRun: true,
  prepare: (bench) => prepare(bench, {}),
};

const onMinio: Client = {
  ...onDisk,
  name: "recovery-minio",
  needs: [...onDisk.needs, ...minioNeeds],
  prepare: async (bench) =>
    prepare(bench, { ...blobSettings(await startMinio(bench)), SAMPAN_S3_ENCRYPTION: "sse-s3" }),
};

export const recovery: readonly Client[] = [onDisk, onMinio];

async function prepare(
  given: Bench,
  storage: Readonly<Record<string, string>>,
): Promise<readonly Check[]> {
  const { folder } = given;
  const endpoint = { ...(await freeEndpoint()), environment: storage };
  const url = `http://${endpoint.host}`;
  const data = join(folder, "data");
  const backups = join(folder, "backups");
  const environment = {
    ...storage,
    SAMPAN_URL: url,
    SAMPAN_PASSWORD: administrator.password,
    SAMPAN_ADMIN_PASSWORD: administrator.password,
    SAMPAN_BACKUP_PASSPHRASE: "a passphrase for the backups",
  };
  const sampan = (...args: string[]) =>
    run(process.execPath, [sampanProgram(), ...args], { environment });

  let daemon = await startSampanDaemon(folder, endpoint);
  given.atEnd(() => daemon.stop());
  const loseMetadata = async () => {
    await daemon.stop();
    for (const name of await readdir(data))
      if (name !== "blobs") await rm(join(data, name), { recursive: true });
  };
  const rebuildAndStart = async () => {
    const planned = await sampan("store", "rebuild", "--data", data, "--dry-run", "--json");
    const done = await sampan("store", "rebuild", "--data", data, "--yes", "--json");
    deepEqual(JSON.parse(planned).added, JSON.parse(done).added);
    daemon = await startSampanDaemon(folder, endpoint);
    await sampan("store", "check");
  };

  const registry = { ...given.registry, ...administrator, host: endpoint.host };
  const images = await prepareSignedImages({ ...given, registry });
  await sampan("project", "create", "shop", "--public");
  await images.push("shop/app", ["v1", "latest"], "index", "bundle");
  await sampan("backup", "create", backups);
  await images.push("shop/app", ["v2", "latest"], "index", "legacy referrer");
  await sampan("project", "create", "today", "--public");
  await images.push("today/team/tool", ["v1"], "image", "legacy tag");
  const tags = await images.listTags();

  return [
    {
      name: "brings back today's signed images from last night's backup and the blobs",
      run: async () => {
        await loseMetadata();
        await sampan("backup", "restore", backups, "--data", data, "--metadata-only");
        await rebuildAndStart();
        deepEqual(await images.listTags(), tags);
        await images.pullAndVerify();
        // Only the backup knows that a project was public.
        await images.inspectAnonymously("shop/app:v1");
        await rejects(images.inspectAnonymously("today/team/tool:v1"), refusal);
      },
    },
    {
      name: "brings back every tag, platform and signature from the blobs alone, in private projects",
      run: async () => {
        await images.push("shop/app", ["v3", "latest"], "image", "bundle");
        const newTags = await images.listTags();
        await loseMetadata();
        await rebuildAndStart();
        await sampan("store", "accept-loss", "--yes");
        deepEqual(await images.listTags(), newTags);
        await images.pullAndVerify();
        await rejects(images.inspectAnonymously("shop/app:v1"), refusal);
      },
    },
  ];
}

interface SignedImages {
  push(
    repository: string,
    tags: readonly string[],
    kind: "image" | "index",
    form: CosignForm,
  ): Promise<void>;
  inspectAnonymously(image: string): Promise<string>;
  /** Returns the tags of each repository, including cosign's. */
  listTags(): Promise<string[][]>;
  /** Throws unless every tag has the content that was last pushed to it, and a valid signature. */
  pullAndVerify(): Promise<void>;
}

async function prepareSignedImages(bench: Bench): Promise<SignedImages> {
  const cosign = await startCosign(bench);
  const keys = await cosign.generateKeys("release");
  const environment = await containersEnvironment(bench);
  const skopeo = (...args: string[]) => run("skopeo", args, { environment });
  const unchanged = ["--all", "--preserve-digests"];
  const random = seededRandom(1);
  const size = { layers: 2, layerBytes: 2000 };
  const repositories = new Set<string>();
  const pushed = new Map<string, { layout: Layout; form: CosignForm }>();
  return {
    async push(repository, tags, kind, form) {
      const image = kind === "index" ? randomIndex(random, 2, size) : randomImage(random, size);
      const path = await mkdtemp(join(bench.folder, "pushed"));
      const layout = { path, tag: "image", digest: image.manifest.digest };
      await writeLayout(path, { image });
      const name = `${bench.registry.host}/${repository}`;
      repositories.add(name);
      for (const tag of tags) {
        await pushWithSkopeo(bench, layout, { image: `${name}:${tag}`, options: unchanged });
        pushed.set(`${name}:${tag}`, { layout, form });
      }
      await cosign.sign(`${name}@${layout.digest}`, form, keys);
    },
    inspectAnonymously: (image) =>
      skopeo(
        "inspect",
        "--raw",
        "--no-creds",
        "--tls-verify=false",
        `docker://${bench.registry.host}/${image}`,
      ),
    listTags() {
      const list = ["list-tags", "--tls-verify=false", "--creds", credentials(bench)];
      return Promise.all(
        [...repositories].map(
          async (name) => JSON.parse(await skopeo(...list, `docker://${name}`)).Tags,
        ),
      );
    },
    async pullAndVerify() {
      const copy = [
        "copy",
        ...unchanged,
        "--src-tls-verify=false",
        "--src-creds",
        credentials(bench),
      ];
      for (const [reference, { layout, form }] of pushed) {
        const pulled = await mkdtemp(join(bench.folder, "pulled"));
        await skopeo(...copy, `docker://${reference}`, `oci:${pulled}:${layout.tag}`);
        await expectSameBlobs(layout, pulled);
        await cosign.verify(reference, keys, form);
      }
    },
  };
}
