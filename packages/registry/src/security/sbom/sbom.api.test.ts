import assert from "node:assert/strict";
import { setImmediate as yieldToJobs } from "node:timers/promises";
import { mediaTypes } from "@sampan/oci/model";
import { debianLayer } from "@sampan/scanner/testing";
import { type Api, check, codeOf } from "../../access/api/testing/api-world.ts";
import { app, type Pushed, pushContent, pushJson } from "../../access/api/testing/content.ts";
import { createEventConsumers } from "../../base/events/consumer.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { listExecutions } from "../../base/jobs/executions.ts";
import { setPaused } from "../../base/jobs/queues.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import type { ApiSbomOverview } from "../../base/schema/index.ts";
import { sbomRecords } from "../../content/assessments/sbom-records.store.ts";
import { listReferrers } from "../../content/manifests/referrers.ts";
import { createScanning } from "../scanning/feature.ts";
import { createSbomOnPush } from "./sbom-requests.ts";

const artifacts = "/api/v2.0/projects/library/repositories/app/artifacts";
const sbomScan = { body: { scan_type: "sbom" } };

function pushImage(api: Api, name: string, bytes?: Uint8Array): Promise<Pushed> {
  const layer = {
    mediaType: "application/vnd.oci.image.layer.v1.tar+gzip",
    bytes: bytes ?? debianLayer([{ name, version: "1.0-1" }]).bytes,
  };
  const config = { mediaType: mediaTypes.ociConfig, bytes: "{}" };
  return pushContent(api, { config, layers: [layer] }, [name]);
}

async function overviewOf(api: Api, reference: string): Promise<ApiSbomOverview | undefined> {
  return (await api.call(`GET ${artifacts}/${reference}?with_sbom_overview=true`)).json
    .sbom_overview;
}

function executionsOf({ store }: Api) {
  return withSnapshot(store, (reader) => listExecutions(reader, { type: "SBOM" }));
}

/** Waits until the artifact has a final status and all jobs have ended. */
async function finished(api: Api, reference: string): Promise<ApiSbomOverview> {
  for (;;) {
    const overview = await overviewOf(api, reference);
    const isIdle = (await executionsOf(api)).every(({ endMs }) => endMs !== null);
    if (overview?.end_time !== undefined && isIdle) return overview;
    await yieldToJobs();
  }
}

async function generate(api: Api, reference: string): Promise<ApiSbomOverview> {
  assert.equal((await api.call(`POST ${artifacts}/${reference}/scan`, sbomScan)).status, 202);
  return finished(api, reference);
}

async function referrersOf({ store }: Api, { digest }: Pushed): Promise<string[]> {
  const page = { artifactType: null, after: null, limit: 100 };
  const { referrers } = await withSnapshot(store, (reader) =>
    listReferrers(reader, { repository: app, subject: digest }, page),
  );
  return referrers.map((referrer) => referrer.digest);
}

check(
  "both formats are stored as accessories, replaced, and deleted with the image",
  async (api) => {
    const image = await pushImage(api, "zlib");
    assert.equal(codeOf(await api.call(`GET ${artifacts}/zlib/sbom`)), "404 NOT_FOUND");
    const first = await generate(api, "zlib");
    assert.equal(first.scan_status, "Success");
    const spdx = await api.call(`GET ${artifacts}/${first.sbom_digest}/additions/sbom`);
    assert.equal(spdx.json.packages.at(-1).name, "zlib");
    assert.equal((await api.call(`GET ${artifacts}/zlib/sbom`)).text, spdx.text);
    const cyclonedx = await api.call(`GET ${artifacts}/zlib/sbom?format=cyclonedx`);
    assert.equal(cyclonedx.json.components.at(-1).name, "zlib");
    assert.equal((await api.call(`GET ${artifacts}/zlib/sbom?format=xml`)).status, 400);
    const harbor = await api.call(`GET ${artifacts}/zlib/accessories?q=type=sbom.harbor`);
    assert.deepEqual([harbor.json.length, harbor.json[0].digest], [1, first.sbom_digest]);
    const log = await api.call(`GET ${artifacts}/zlib/scan/${first.report_id}/log`);
    assert.match(log.text, /listed 1 packages/);
    const ofSbom = await api.call(`POST ${artifacts}/${first.sbom_digest}/scan`, sbomScan);
    assert.equal(codeOf(ofSbom), "400 BAD_REQUEST");

    const type = "application/vnd.cyclonedx+json";
    const more = { artifactType: type, subject: image };
    const users = await pushContent(api, { config: { mediaType: type, bytes: "{}" }, more });
    const second = await generate(api, "zlib");
    assert.notEqual(second.sbom_digest, first.sbom_digest);
    const expected = [second.sbom_digest, second.cyclonedx_digest, users.digest];
    assert.deepEqual(await referrersOf(api, image), expected.sort());

    await api.call(`DELETE ${artifacts}/${second.sbom_digest}`);
    assert.equal(await overviewOf(api, "zlib"), undefined);
    await api.call(`DELETE ${artifacts}/zlib`);
    assert.deepEqual(await referrersOf(api, image), []);
    const manifest = { repository: app, digest: image.digest };
    assert.equal(
      await withSnapshot(api.store, (reader) => sbomRecords.get(reader, manifest)),
      null,
    );
  },
);

check(
  "an index reports the damaged layer of one image, and the other gets its SBOM",
  async (api) => {
    const good = await pushImage(api, "good");
    const bad = await pushImage(api, "bad", debianLayer([]).bytes.subarray(0, 40));
    await pushJson(api, mediaTypes.ociIndex, { manifests: [good, bad] }, ["both"]);
    const overview = await generate(api, "both");
    assert.equal(overview.scan_status, "Error");
    assert.match(overview.error ?? "", /layer/);
    assert.equal((await overviewOf(api, "good"))?.scan_status, "Success");
    assert.deepEqual(await referrersOf(api, bad), []);
    assert.match((await api.call(`GET ${artifacts}/both/sbom`)).text, /one of its images/);
  },
);

check("a full quota fails the generation and keeps the previous SBOM", async (api) => {
  const image = await pushImage(api, "zlib");
  const first = await generate(api, "zlib");
  const { project_id } = (await api.call("GET /api/v2.0/projects/library")).json;
  const [quota] = (await api.call(`GET /api/v2.0/quotas?reference_id=${project_id}`)).json;
  await api.call(`PUT /api/v2.0/quotas/${quota.id}`, { body: { hard: { storage: 1 } } });
  const second = await generate(api, "zlib");
  assert.match(second.error ?? "", /quota/);
  assert.equal(second.sbom_digest, first.sbom_digest);
  assert.equal((await referrersOf(api, image)).length, 2);
});

check("a queued generation refuses a second request, and can be stopped", async (api) => {
  await pushImage(api, "zlib");
  const post = (path: string) => api.call(`POST ${artifacts}/zlib/${path}`, sbomScan);
  assert.equal(codeOf(await post("scan/stop")), "400 BAD_REQUEST");
  await api.call("PUT /api/v2.0/jobservice/queues/SBOM", { body: { action: "pause" } });
  assert.equal((await post("scan")).status, 202);
  assert.equal((await overviewOf(api, "zlib"))?.scan_status, "Pending");
  assert.equal(codeOf(await post("scan")), "409 CONFLICT");
  assert.equal((await post("scan/stop")).status, 202);
  assert.equal((await finished(api, "zlib")).scan_status, "Stopped");
});

check("a queued generation stores nothing in read-only mode", async (api) => {
  const image = await pushImage(api, "zlib");
  const by = { actor: "admin", nowMs: api.env.clock.now() };
  await setPaused(api.store, "SBOM", { ...by, paused: true });
  assert.equal((await api.call(`POST ${artifacts}/zlib/scan`, sbomScan)).status, 202);
  await api.call("PUT /api/v2.0/configurations", { body: { read_only: true } });
  await setPaused(api.store, "SBOM", { ...by, paused: false });
  assert.match((await finished(api, "zlib")).error ?? "", /read-only mode/);
  assert.deepEqual(await referrersOf(api, image), []);
});

check("auto_sbom_generation makes one SBOM for each pushed image", async (api) => {
  const { env, store } = api;
  const { reports } = createScanning(env, api, { version: "1" });
  const onPush = createSbomOnPush(env, { store, reports });
  const consumers = createEventConsumers(env, { store, consumers: [onPush] });
  const sequencer = createSequencer(
    env,
    { store, onLogged: () => consumers.wake() },
    { owner: "a" },
  );
  const stop = new AbortController();
  await consumers.register(stop.signal);
  const running = runLoops(env, [consumers.loop, sequencer], stop.signal);
  try {
    const metadata = { auto_sbom_generation: "true" };
    await api.call("PUT /api/v2.0/projects/library", { body: { metadata } });
    const image = await pushImage(api, "zlib");
    const first = await finished(api, "zlib");
    assert.equal(first.scan_status, "Success");
    // Events are handled in order, so the SBOMs' own pushes are handled before the index.
    await pushJson(api, mediaTypes.ociIndex, { manifests: [image] }, ["index"]);
    assert.equal((await finished(api, "index")).scan_status, "Success");
    assert.deepEqual(await overviewOf(api, "zlib"), first);
    assert.equal((await executionsOf(api)).length, 1);
  } finally {
    stop.abort();
    await running;
  }
});
