// Runs the commands of docs/guides/moving-blobs.md, on the bucket that main.ts passes as JSON in the
// first argument.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mkdtemp, readdir, rm, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { postgresMissing } from "@sampan/kv/postgres/testing";
import { S3Objects, type S3Target } from "@sampan/oci/s3";
import { seededRandom } from "@sampan/oci/testing";
import { digestOf } from "../crash/content.ts";
import { type Call, createClient } from "../crash/registry/client.ts";
import { launcher, type Server, startServer } from "../crash/registry/server.ts";
import { pullSigned, pushSigned, signedImage } from "../crash/registry/signed-images.ts";
import { isInstalled, tryRun } from "../harness/command.ts";
import { root } from "../harness/root.ts";
import { startDatabase } from "../postgres/database.ts";

const place: S3Target = JSON.parse(process.argv[2] ?? "");
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const password = "moving-blobs-password";

const guide = readFileSync(join(root, "docs/guides/moving-blobs.md"), "utf8");
const blocks = [...guide.matchAll(/```sh\n(.*?)```/gs)].map(([, script = ""]) => script);

function step(text: string): string {
  const found = blocks.filter((block) => block.includes(text));
  equal(found.length, 1, `blocks of the guide with ${text}`);
  return found.join();
}

const steps = {
  bucket: { copyBlobs: step('sync "$DATA/blobs"'), copyRest: step("blobs.old") },
  disk: { copyBlobs: step('sync "$BUCKET/blobs"'), copyRest: step("BLOBS") },
};

async function createWorld(t: TestContext, store: string | undefined) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-s3-move-"));
  const [data, logFile] = [join(directory, "data"), join(directory, "server.log")];
  const prefix = `move-${env.random.uuid()}/`;
  const bucketUrl = `s3://${place.bucket}/${prefix.slice(0, -1)}`;
  const { accessKeyId = "", secretAccessKey = "" } = place.credentials ?? {};
  const port = await freePort();
  const settings: Record<string, string> = {
    ...(store !== undefined && { SAMPAN_STORE: store }),
    SAMPAN_ADMIN_PASSWORD: password,
  };
  const bucketSettings = {
    SAMPAN_BLOBS: bucketUrl,
    SAMPAN_S3_ENDPOINT: place.endpoint ?? "",
    SAMPAN_S3_ACCESS_KEY: accessKeyId,
    SAMPAN_S3_SECRET_KEY: secretAccessKey,
  };
  const variables = {
    DATA: data,
    BUCKET: bucketUrl,
    AWS_ENDPOINT_URL: place.endpoint ?? "",
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_DEFAULT_REGION: "us-east-1",
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: "/dev/null",
    AWS_PROFILE: undefined,
    SAMPAN_URL: `http://127.0.0.1:${port}`,
    SAMPAN_PASSWORD: password,
  };
  const bucket = new S3Objects(env, place, {});
  const client = createClient(variables.SAMPAN_URL, password);
  let server: Server | undefined;
  t.after(async () => {
    await server?.kill();
    client.close();
    bucket.close();
    await rm(directory, { recursive: true });
  });
  const tryShell = (script: string) =>
    tryRun("sh", ["-ec", `sampan() { "${process.execPath}" "${launcher()}" "$@"; }\n${script}`], {
      environment: { ...settings, ...variables },
    });
  return {
    data,
    settings,
    bucket,
    prefix,
    tryShell,
    log: () => readFileSync(logFile, "utf8"),
    use(where: keyof typeof steps): void {
      if (where === "bucket") Object.assign(settings, bucketSettings);
      else for (const name of Object.keys(bucketSettings)) delete settings[name];
    },
    async shell(script: string): Promise<string> {
      const { code, stdout, stderr } = await tryShell(script);
      equal(code, 0, script + stdout + stderr);
      return stdout;
    },
    async start(more: Readonly<Record<string, string>> = {}): Promise<void> {
      const environment = { ...settings, ...more };
      server = await startServer({ data, password, port, logFile, environment });
      await server.ready();
    },
    stop: async () => equal(await server?.stop(), 0),
    async send(call: Call) {
      const answer = await client.send(call);
      if (answer && answer.status < 300) return answer;
      throw new Error(`${call.method} ${call.path}: ${answer?.status} ${answer?.body}`);
    },
  };
}

type World = Awaited<ReturnType<typeof createWorld>>;

/** Removes one blob of this size from the target, and cuts another short. */
async function damageCopy({ data, bucket, prefix }: World, to: keyof typeof steps, bytes: number) {
  if (to === "bucket") {
    const { keys } = await bucket.list(`${prefix}blobs/`, null, 100);
    const stats = await Promise.all(keys.map((key) => bucket.head(key)));
    const [lost = "", cut = ""] = keys.filter((_, at) => stats[at]?.bytes === bytes);
    await bucket.delete(lost);
    return await bucket.put(cut, Buffer.from("x"));
  }
  const paths = await readdir(join(data, "blobs"), { recursive: true });
  const [lost = "", cut = ""] = paths
    .filter((path) => /^..\//.test(path))
    .map((path) => join(data, "blobs", path))
    .filter((path) => readFileSync(path).length === bytes);
  await rm(lost);
  await truncate(cut, 1);
}

async function move(t: TestContext, to: keyof typeof steps, isShared: boolean): Promise<void> {
  const newStore = async () => (isShared ? (await startDatabase(t)).url : undefined);
  const world = await createWorld(t, await newStore());
  const { shell, send } = world;
  const image = (seed: number) => signedImage(seededRandom(seed), "library/app", `v${seed}`);
  const [early, late, binned, after] = [image(1), image(2), image(3), image(4)];
  const uploads = "/v2/library/app/blobs/uploads/";
  const pushBlob = (body: Buffer) =>
    send({ method: "POST", path: `${uploads}?digest=${digestOf(body)}`, body });
  // These sizes need a multipart upload, and more than a staged upload holds.
  const [large, partial] = [Buffer.alloc(9 << 20, "large"), Buffer.alloc(100_000, "partial")];
  const markedBytes = 12_345;

  world.use(to === "disk" ? "bucket" : "disk");
  await world.start();
  for (const each of [early, binned]) await pushSigned(world, each);
  await send({ method: "DELETE", path: `/v2/library/app/manifests/${binned.digest}` });
  await pushBlob(large);
  for (const fill of "ab") await pushBlob(Buffer.alloc(markedBytes, fill));
  const { location = "" } = (await send({ method: "POST", path: uploads })).headers;
  await send({ method: "PATCH", path: location, body: partial });

  await shell(steps[to].copyBlobs);
  await pushSigned(world, late);
  await shell(step("read_only true"));
  await world.stop();
  await shell(steps[to].copyBlobs);
  world.use(to);
  if (to === "bucket") match((await world.tryShell(step("--dry-run"))).stderr, /has no journal/);
  await shell(steps[to].copyRest);
  await shell(step("--dry-run"));
  if (to === "disk") {
    await shell('ls "$DATA"/blobs/sampan.journal/* | grep -v index | xargs rm');
    equal((await world.tryShell(step("--dry-run"))).code, 1);
    await shell(steps.disk.copyRest.replace(/^rm .*/m, ""));
    await shell(step("--dry-run"));
  }

  await damageCopy(world, to, markedBytes);
  await world.start().catch((error: unknown) => {
    const [, code] = /--blobs-take-over (t\w+)/.exec(world.log()) ?? [];
    if (code === undefined) throw error;
    return world.start({ SAMPAN_BLOBS_TAKE_OVER: code });
  });
  const incomplete = await world.tryShell(`${step("store check").trim()} --json`);
  equal(incomplete.code, 1);
  match(incomplete.stdout, /"findings"/, incomplete.stderr);
  equal(JSON.parse(incomplete.stdout).findings.length, 2);
  const { copyBlobs } = steps[to];
  await shell(to === "bucket" ? copyBlobs.replace("$DATA/blobs", "$DATA/blobs.old") : copyBlobs);
  await shell(step("store check"));
  await rejects(pushSigned(world, after), /read.only/i);

  await shell(step("read_only false"));
  await shell(to === "bucket" ? 'rm -r "$DATA/blobs.old"' : 'aws s3 rm --recursive "$BUCKET/"');
  await pushSigned(world, after);
  await pushBlob(partial);
  await shell(`sampan trash restore library/app@${binned.digest}`);
  const images = [early, late, binned, after];
  for (const each of images) await pullSigned(world, each);
  for (const bytes of [large, Buffer.alloc(markedBytes, "a"), Buffer.alloc(markedBytes, "b")]) {
    const path = `/v2/library/app/blobs/${digestOf(bytes)}`;
    ok((await send({ method: "GET", path })).body.equals(bytes));
  }
  deepEqual(world.log().match(/.*(no blobs are deleted|lost commits).*/g), null);
  await world.stop();

  const empty = await newStore();
  if (empty !== undefined) world.settings["SAMPAN_STORE"] = empty;
  await shell('rm -rf "$DATA/kv" "$DATA/STORE"; sampan store rebuild --data "$DATA" --yes');
  await world.start();
  for (const each of images) await pullSigned(world, each);
}

const skip = !isInstalled("aws") && "the AWS CLI is not installed";

test("the guide to moving blobs", { concurrency: true, skip }, async (context) => {
  await Promise.all(
    (["bucket", "disk"] as const).flatMap((to) => [
      context.test(`moves them to a ${to}`, (t) => move(t, to, false)),
      context.test(`moves them to a ${to}, with PostgreSQL`, { skip: postgresMissing() }, (t) =>
        move(t, to, true),
      ),
    ]),
  );
});
