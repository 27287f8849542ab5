// `sampan scan` against a real server with a feed directory, and against scripted responses for the
// states that a real scan passes too quickly.

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { changesOf, computeDigest, nodeImagesOf } from "@sampan/oci/model";
import { buildImage, buildIndex, type TestImage } from "@sampan/oci/testing";
import { debianLayer, filesLayer, osRelease, osvRecord, writeFeed } from "@sampan/scanner/testing";
import { createDirectory, password, run, up } from "../../testing/running-server.ts";
import { scriptedApi } from "../../testing/scripted-api.ts";
import { parseImage } from "../client/names.ts";

/** A release with no end of life, because these tests use the real clock. */
const endless = "99";
const authorization = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;

const summary = "a\u001b[2Jb\u202ec\nd";
const advisory = (id: string, name: string, vector: string, fixed?: string) =>
  osvRecord({
    id: `DEBIAN-${id}`,
    ecosystem: "Debian:99",
    name,
    ...(fixed === undefined ? {} : { fixed }),
    fields: { upstream: [id], severity: [{ type: "CVSS_V3", score: vector }], summary },
  });
const critical = "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H";
const medium = "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:L/I:N/A:N";

async function world(context: TestContext) {
  const directory = await createDirectory(context);
  const feed = join(directory, "feed");
  await writeFeed(feed, {
    Debian: [
      advisory("CVE-2024-0001", "curl", medium, "2.0"),
      advisory("CVE-2024-0002", "zlib", critical),
      osvRecord({ id: "DEBIAN-CVE-2024-0003", ecosystem: "Debian:99", name: "tar" }),
    ],
  });
  const settings = { SAMPAN_ADMIN_PASSWORD: password, SAMPAN_ADVISORY_FEED: feed };
  const { url } = await up(context, join(directory, "data"), settings);
  const sampan = async (line: string, code = 0) => {
    const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
    const ran = await run(line.split(" "), { environment });
    equal(ran.code, code, `${line}: ${ran.out}${ran.err}`);
    return ran;
  };
  const send = async (method: string, path: string, type: string, body: Uint8Array) => {
    const headers = { authorization, "content-type": type };
    const { status } = await fetch(`${url}/v2/library/app/${path}`, { method, headers, body });
    equal(status, 201, path);
  };
  const tagAs = (tag: string, { mediaType, bytes }: TestImage["manifest"]) =>
    send("PUT", `manifests/${tag}`, mediaType, bytes);
  const push = async (image: TestImage, tag: string = image.manifest.digest) => {
    for (const { digest, bytes } of [image.config, ...image.layers]) {
      await send("POST", `blobs/uploads/?digest=${digest}`, "application/octet-stream", bytes);
    }
    await tagAs(tag, image.manifest);
  };
  return { sampan, push, tagAs, url };
}

const curl = { name: "curl", version: "1.0" };
const zlib = { name: "zlib", version: "1.0" };

test("an image is scanned, judged by --fail-on, found by its CVE and exported", async (context) => {
  const { sampan, push, tagAs } = await world(context);
  const old = buildImage([debianLayer([curl, zlib], endless)]);
  await push(old, "latest");
  match((await sampan("scan show library/app", 1)).err, /has not been scanned; run: .*scan run/);

  const { out } = await sampan("scan run library/app");
  match(
    out,
    /\ncritical +9\.8 +CVE-2024-0002 +zlib +1\.0 +- .*\nmedium +5\.3 +CVE-2024-0001 +curl/,
  );
  match(out, /\nvulnerabilities: 2 \(1 critical, 1 medium\), 1 fixable\n/);
  doesNotMatch(out.replaceAll("\n", ""), /[\p{Cc}\u202e]/u);
  match((await sampan("scan show library/app --fail-on CRITICAL", 4)).err, /1 vulnerability of/);
  await sampan("scan show library/app --fail-on high --fixable");
  const rows = (await sampan("scan show library/app --csv --severity critical")).out;
  match(rows, /^"Repository",.*\n"library\/app","sha256:.*,"Critical",.*\n$/);
  const hidden = await sampan(
    "scan show library/app --fail-on Moderate --fixable --severity high",
    4,
  );
  match(hidden.out, /2 not shown/);
  const json = JSON.parse((await sampan("scan show library/app --json --severity high")).out);
  deepEqual(
    json.images[0].vulnerabilities.map(({ id }: { id: string }) => id),
    ["CVE-2024-0002"],
  );
  match(
    (await sampan("artifact list library/app --wide")).out,
    /\nlatest .* 2 \(1 critical\) +- +sha256:/,
  );
  match(
    (await sampan("artifact show library/app:latest")).out,
    /vulnerabilities +2 \(1 critical, /,
  );
  match((await sampan("scan log library/app")).out, /\S/);
  match((await sampan("scan stop library/app")).out, /has already ended/);
  await sampan("allowlist add CVE-2024-0002");
  const allowed = await sampan("scan show library/app --fail-on high", 4);
  match(allowed.out, /\nexempt from the pull policy: CVE-2024-0002 \(allowlisted\)\n/);
  doesNotMatch(allowed.err, /warning/);

  const arm = { architecture: "arm64", os: "linux" };
  const patched = buildImage([debianLayer([{ ...curl, version: "2.0" }], endless)], {
    platform: arm,
  });
  await push(patched);
  await tagAs("multi", buildIndex([old, patched]).manifest);
  const both = await sampan("scan run library/app:multi --fail-on high", 4);
  match(
    both.out,
    /linux\/amd64.*CVE-2024-0002.*linux\/arm64 .*\nvulnerabilities: none\ncovered: Debian:99 \(1 pa/s,
  );
  await sampan("scan show library/app:multi --fail-on low --platform arm64");
  match((await sampan("scan show library/app:multi --platform s390x", 1)).err, /it has linux\//);

  await sampan("sbom generate library/app:multi");
  const sbom = await sampan("sbom show library/app:multi --platform arm64 --format CycloneDX");
  match(sbom.out, /"CycloneDX".*curl@2\.0/s);
  match((await sampan("sbom show library/app:multi --platform linux", 1)).err, /several images/);
  match((await sampan("sbom show library/app --platform arm64", 1)).err, /no image; .*amd64/);

  const affected = await sampan("scan affected cve-2024-0001");
  match(affected.out, /\nlibrary\/app +latest multi +CVE-2024-0001 +medium +curl +1\.0 +2\.0 /);
  equal((await sampan("scan affected CVE-2024-9999 --json")).out, "[]\n");
  match((await sampan("scan summary")).out, /2 \(1 critical, 1 medium\).*9\.8 +CVE-2024-0002/s);
  const csv = await sampan("scan export library --tag multi --cve cve-2024-0002");
  match(
    csv.out,
    /^Repository,Artifact Digest,.*\nlibrary\/app,sha256:\w+,CVE-2024-0002,zlib,.*\n$/,
  );

  match((await sampan("scan all")).out, /^2 of 2 images done \(success: 2\)/);
  match((await sampan("scan status")).out, /^finished: 2 of 2/);
  await sampan("scan schedule daily");
  await sampan("scan schedule weekly");
  match((await sampan("scan schedule")).out, /starts +weekly/);

  await push(buildImage([debianLayer([{ name: "tar", version: "1.0" }], endless)]), "unrated");
  const unrated = await sampan("scan run library/app:unrated --fail-on high");
  match(unrated.err, /--fail-on high ignores 1 vulnerability that has no severity rating/);
  doesNotMatch((await sampan("scan show library/app:unrated --fail-on unknown", 4)).err, /warning/);
  const blocked = await sampan("scan show library/app:unrated --fail-on high --unrated block", 4);
  match(blocked.err, /1 vulnerability without a severity rating; pass --unrated allow/);

  // Neither an image that the feed does not cover nor one that cannot be read passes.
  await push(buildImage([filesLayer({ "etc/os-release": osRelease("fedora", "40") })]), "fedora");
  const uncovered = await sampan("scan run library/app:fedora --fail-on high", 5);
  match(uncovered.out, /vulnerabilities: not covered\nnot covered: /);
  await sampan("scan show library/app:fedora --fail-on high --allow-not-covered");
  const layer = debianLayer([zlib], endless);
  const bytes = layer.bytes.subarray(0, 60);
  await push(buildImage([{ ...layer, bytes, digest: computeDigest(bytes) }]), "cut");
  match((await sampan("scan run library/app:cut", 1)).err, /the scan of library\/app:cut failed: /);
});

test("a scan that does not end shows its progress and times out", async (context) => {
  const path = "/projects/a/repositories/b/artifacts/";
  const artifact = { digest: "sha256:1", scan_overview: { type: { scan_status: "Running" } } };
  const sampan = await scriptedApi(context, {
    [`GET ${path}c?with_scan_overview=true`]: artifact,
    [`GET ${path}sha256%3A1?with_scan_overview=true`]: artifact,
    [`POST ${path}sha256%3A1/scan`]: { status: 409, body: "" },
  });
  const { code, out, err } = await sampan(["scan", "run", "a/b:c", "--timeout", "1s"]);
  deepEqual([code, out], [1, ""]);
  match(err, /did not finish in 1 s; it continues on the server \(running\)/);
});

test("wrong arguments are usage errors, and send no request", async (context) => {
  const sampan = await scriptedApi(context, {});
  const wrong = [
    "run a/b --fail-on hgih",
    "run a/b --fail-on none",
    "run a/b --fail-on high --no-wait",
    "show a/b --allow-not-covered",
    "show a/b --unrated block",
    "show a/b --fail-on high --unrated maybe",
    "show b",
    "show other.example:5000/a/b",
    "stop",
    "stop a/b --all",
    "affected CVE-2024",
    "affected log4shell",
    "export a --json",
  ];
  for (const line of wrong) {
    const { code, asked } = await sampan(["scan", ...line.split(" ")]);
    deepEqual([code, asked], [2, []], line);
  }
});

test("an image may be typed as other tools print it", () => {
  const texts = [
    "a/b/c",
    " a/b/c:latest\n",
    "127.0.0.1:8080/a/b/c",
    "localhost:8080/a/b/c:latest",
    "docker://127.0.0.1:8080/a/b/c",
  ];
  for (const text of texts) {
    const expected = { project: "a", repository: "b/c", reference: "latest" };
    deepEqual(parseImage(text, "http://127.0.0.1:8080"), expected, text);
  }
});

test("a running image is found by its CVE, with its nodes as plain text", async (context) => {
  const { sampan, push, url } = await world(context);
  const [image, idle] = [[curl], [curl, zlib]].map((it) => buildImage([debianLayer(it, endless)]));
  ok(image && idle);
  await push(image, "v1");
  await push(idle, "v2");
  for (const tag of ["v1", "v2"]) await sampan(`scan run library/app:${tag}`);
  const search = "scan affected CVE-2024-0001 --running";
  match((await sampan(search)).err, /no node reports its containers/);
  doesNotMatch((await sampan("artifact list library/app")).out, /RUNNING/);

  const foreign = computeDigest(Buffer.from("foreign"));
  const containers = [
    { digest: image.manifest.digest, image: "app:v1", name: "web\n1" },
    { digest: foreign, image: "redis:7", name: "cache" },
  ];
  const report = { node: "n", name: "a\u001b[2Jb", ...changesOf(null, nodeImagesOf(containers)) };
  const { status } = await fetch(`${url}/api/v2.0/running/reports`, {
    method: "POST",
    headers: { authorization, "content-type": "application/json" },
    body: JSON.stringify({ reports: [report] }),
  });
  equal(status, 200);
  const node = "a\ufffd\\[2Jb";
  for (const line of [search, "scan affected --package curl --running"]) {
    const { out, err } = await sampan(line);
    match(out, new RegExp(`RUNNING +DIGEST\nlibrary/app +v1 .* ${node} +sha256:\\w+\n$`));
    match(err, /1 of 2 running images are scanned; 0 not scanned, 1 unknown/);
  }
  match((await sampan("artifact list library/app")).out, new RegExp(`\nv1 .* ${node} +sha256:`));
  match((await sampan("artifact show library/app:v1")).out, /running +1 container on 1 node/);
  match((await sampan("running nodes library/app:v1")).out, /Z +web\ufffd1\n$/);
  match((await sampan(`running nodes ${foreign}`)).out, / cache\n$/);
  match((await sampan("running list")).out, /redis:7 +- +unknown \(not here\) +1 /);
  equal((await sampan("running list --status unknown -q")).out, `${foreign}\n`);
  match((await sampan("scan summary --running")).out, /scanned +1 of 1 images\n +unknown +1 /);
});
