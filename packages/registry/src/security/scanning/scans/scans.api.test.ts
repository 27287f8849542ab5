import assert from "node:assert/strict";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { debianLayer, dpkgStatus, filesLayer, npmLayer, osRelease } from "@sampan/scanner/testing";
import { codeOf } from "../../../access/api/testing/api-world.ts";
import { pushContent, pushJson } from "../../../access/api/testing/content.ts";
import { reportMediaTypes } from "../../../base/schema/index.ts";
import { artifacts, check, hasEnded, waitFor } from "../testing/scan-world.ts";

/** A release with no end of life, because these tests use the real clock. */
const endless = "99";
const base = debianLayer([{ name: "libssl3", version: "3.0.1-1", source: "openssl" }], endless);
const lodash = npmLayer("lodash", "4.17.15");
const ws = npmLayer("ws", "7.4.0");

const debianAdvisories = [
  { id: "CVE-2024-0001", ecosystem: "Debian:99", name: "openssl", severity: "LOW" },
] as const;
const npmAdvisories = [
  { id: "CVE-2024-0002", ecosystem: "npm", name: "lodash", fixed: "4.17.21", severity: "HIGH" },
  { id: "CVE-2024-0003", ecosystem: "npm", name: "ws", fixed: "7.4.6", severity: "CRITICAL" },
] as const;

check("a scan gives a summary, a report and a log, for images and indexes", async (world) => {
  await world.publish("Debian", debianAdvisories);
  await world.publish("npm", npmAdvisories);
  const first = await world.image([base, lodash], ["v1"]);
  assert.equal(await world.overview(first), undefined);
  assert.equal(await world.report(first), undefined);

  const overview = await world.scan(first);
  assert.equal(overview.scan_status, "Success");
  assert.equal(overview.severity, "High");
  assert.deepEqual(overview.summary, { total: 2, fixable: 1, summary: { High: 1, Low: 1 } });
  assert.deepEqual(overview.coverage, { covered: true, reasons: [] });
  assert.deepEqual(
    (await world.report(first))?.vulnerabilities.map((it) => [
      `${it.id} ${it.package} ${it.version} ${it.fix_version}`,
      it.layer,
    ]),
    [
      ["CVE-2024-0002 lodash 4.17.15 4.17.21", lodash.digest],
      ["CVE-2024-0001 libssl3 3.0.1-1 ", base.digest],
    ],
  );
  await waitFor(world.env, async () => {
    const { text } = await world.call(`GET ${artifacts}/v1/scan/${overview.report_id}/log`);
    return text.includes("found 2 vulnerabilities");
  });
  assert.equal(codeOf(await world.call(`GET ${artifacts}/v1/scan/other/log`)), "404 NOT_FOUND");

  // A list has the overview only on request, under the report type that the client accepts.
  assert.equal((await world.call(`GET ${artifacts}`)).json[0].scan_overview, undefined);
  const headers = { "X-Accept-Vulnerabilities": `text/other, ${reportMediaTypes[1]}` };
  const listed = await world.call(`GET ${artifacts}?with_scan_overview=true`, { headers });
  assert.deepEqual(listed.json[0].scan_overview, { [reportMediaTypes[1]]: overview });

  // Only its layers make a manifest an attestation: the annotation does not hide an image.
  const annotations = { "vnd.docker.reference.type": "attestation-manifest" };
  const second = await world.image([base, ws]);
  const attestation = await world.image([
    { mediaType: "application/vnd.in-toto+json", bytes: "{}" },
  ]);
  const index = await world.index([
    first,
    { ...second, annotations },
    { ...attestation, annotations },
  ]);
  await world.scan(index);
  const merged = await world.settle(index, ({ summary }) => summary?.fixable === 2);
  assert.deepEqual(merged.summary?.summary, { Critical: 1, High: 1, Low: 1 });
  assert.deepEqual(
    (await world.report(index))?.vulnerabilities.map((it) => it.artifact_digests),
    [[second.digest], [first.digest], [first.digest, second.digest]],
  );
  assert.equal(await world.overview(attestation), undefined);
  assert.deepEqual([base, lodash, ws].map(world.reads), [1, 1, 1]);
});

check("an index has an overview once all of its images are scanned", async (world) => {
  await world.publish("npm", npmAdvisories);
  const [first, second] = [await world.image([lodash]), await world.image([ws])];
  const earlier = await world.index([first, second]);
  await world.scan(first);
  assert.equal(await world.overview(earlier), undefined);
  await world.scan(second);
  for (const index of [earlier, await world.index([second, first])]) {
    await waitFor(world.env, async () => (await world.overview(index))?.summary?.fixable === 2);
    assert.equal((await world.report(index))?.vulnerabilities.length, 2);
  }
});

check("what cannot be checked is refused, fails or is not covered, never clean", async (world) => {
  const chartConfig = { mediaType: "application/vnd.cncf.helm.config.v1+json", bytes: "{}" };
  const chart = await pushContent(world, { config: chartConfig, layers: [lodash] });
  const refused = await world.call(`POST ${artifacts}/${chart.digest}/scan`);
  assert.equal(codeOf(refused), "400 BAD_REQUEST");
  assert.match(refused.text, /does not support scanning artifact with mime type .*helm/);
  const stopped = await world.call(`POST ${artifacts}/${chart.digest}/scan/stop`, { body: {} });
  assert.equal(codeOf(stopped), "400 BAD_REQUEST");

  const good = await world.image([base]);
  const withoutFeed = await world.scan(good);
  assert.deepEqual([withoutFeed.scan_status, withoutFeed.severity], ["Success", "Unknown"]);
  assert.match(String(withoutFeed.coverage?.reasons), /^debian 99 is not covered/);
  await world.publish("Debian", [{ id: "CVE-2024-0009", ecosystem: "Debian:99", name: "other" }]);
  assert.equal((await world.settle(good, (it) => it.coverage?.covered === true)).severity, "None");

  const status = dpkgStatus([{ name: "bash", version: "5" }]);
  const release = (id: string, version: string) =>
    filesLayer({ "etc/os-release": osRelease(id, version), "var/lib/dpkg/status": status });
  const foreign = {
    mediaType: "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip",
    digest: computeDigest(Buffer.from("elsewhere")),
    size: 9,
    urls: ["http://127.0.0.1:1/layer"],
  };
  const config = {
    mediaType: mediaTypes.ociConfig,
    digest: computeDigest(Buffer.from("{}")),
    size: 2,
  };
  for (const [image, reason] of [
    [await world.image([release("debian", "7")]), /^debian 7 is not covered/],
    [await world.image([release("devuan", "5")]), /^devuan 5 is not covered/],
    [await world.image([filesLayer({ "etc/os-release": osRelease("amzn", "2") })]), /database/],
    [await pushJson(world, mediaTypes.ociManifest, { config, layers: [foreign] }), /not stored/],
  ] as const) {
    const { severity, coverage } = await world.scan(image);
    assert.equal(severity, "Unknown");
    assert.match(String(coverage?.reasons), reason);
    const report = await world.report(image);
    assert.deepEqual([report?.severity, report?.coverage], ["Unknown", coverage]);
  }

  const truncated = { mediaType: lodash.mediaType, bytes: lodash.bytes.subarray(0, 60) };
  const bad = await world.image([base, truncated]);
  const failed = await world.scan(await world.index([good, bad]));
  assert.deepEqual([failed.scan_status, failed.summary], ["Error", undefined]);
  assert.ok(failed.error?.startsWith(`cannot scan layer ${computeDigest(truncated.bytes)}: `));
  assert.equal((await world.overview(good))?.scan_status, "Success");
});

check("a scan can be stopped, and resumes after a restart", async (world) => {
  const image = await world.image([base, lodash], ["v1"]);
  const release = world.hold(lodash);
  await world.call(`POST ${artifacts}/v1/scan`, { body: { scan_type: "vulnerability" } });
  await waitFor(world.env, async () => world.reads(lodash) === 1);
  assert.equal((await world.overview(image))?.scan_status, "Running");
  assert.equal(codeOf(await world.call(`POST ${artifacts}/v1/scan`)), "409 CONFLICT");

  await world.restart();
  await waitFor(world.env, async () => world.reads(lodash) === 2);
  assert.equal((await world.call(`POST ${artifacts}/v1/scan/stop`, { body: {} })).status, 202);
  assert.equal((await world.overview(image))?.scan_status, "Stopped");
  release();
  assert.equal((await world.scan(image)).scan_status, "Success");
  assert.equal(world.reads(base), 1);

  // The job service stops the task without touching the record, and the last result remains.
  const queue = "PUT /jobservice/queues/IMAGE_SCAN";
  assert.equal((await world.call(queue, { body: { action: "pause" } })).status, 200);
  await world.call(`POST ${artifacts}/v1/scan`);
  assert.equal((await world.call(queue, { body: { action: "stop" } })).status, 200);
  const { scan_status, summary } = await world.settle(image, hasEnded);
  assert.deepEqual([scan_status, summary?.total], ["Stopped", 0]);
});

check("auto_scan scans pushes and copies, but only in its project", async (world) => {
  const metadata = { auto_scan: "true" };
  await world.call("POST /projects", { body: { project_name: "checked", metadata } });
  const source = await world.image([lodash], ["v1"]);
  const copies = "/projects/checked/repositories/app/artifacts";
  assert.equal((await world.call(`POST ${copies}?from=library/app:v1`)).status, 201);
  await waitFor(world.env, async () => {
    const { json } = await world.call(`GET ${copies}/v1?with_scan_overview=true`);
    return json.scan_overview?.[reportMediaTypes[0]].scan_status === "Success";
  });
  assert.equal(await world.overview(source), undefined);

  await world.call("PUT /projects/library", { body: { metadata } });
  const children = [await world.image([lodash]), await world.image([ws])];
  const index = await world.index(children);
  assert.equal((await world.settle(index, hasEnded)).scan_status, "Success");
});
