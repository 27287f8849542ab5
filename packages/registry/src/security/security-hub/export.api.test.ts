// The CSV export over HTTP: its filters, its cells, who may read it and when it is deleted.

import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import type { Store } from "@sampan/kv/txn";
import { type Api, admin, check, codeOf } from "../../access/api/testing/api-world.ts";
import { JobLog } from "../../base/jobs/job-log.ts";
import { featurePrefix, under } from "../../base/meta/keys.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { scanExportDataType } from "../../base/schema/index.ts";
import { createScanning } from "../scanning/feature.ts";
import { createExportJob, deleteExpiredExports } from "./export.job.ts";
import { exportLifetimeMs } from "./export-files.store.ts";
import { createScanSource } from "./scanned-images.ts";
import { finding, pushScanned } from "./testing/scanned.ts";

const base = "/api/v2.0/export/cve";
const headers = { "X-Scan-Data-Type": scanExportDataType };

async function teamId({ call }: Api): Promise<number> {
  return (await call("GET /api/v2.0/projects/team")).json.project_id;
}

/** Exports the project `team` and waits for the job. */
async function exported(api: Api, criteria: object = {}, authorization = admin) {
  const body = { projects: [await teamId(api)], ...criteria };
  const { id } = (await api.call(`POST ${base}`, { body, headers, authorization })).json;
  for (;;) {
    const { json } = await api.call(`GET ${base}/execution/${id}`, { authorization });
    if (json.status !== "Running") break;
    await setImmediate();
  }
  const { text } = await api.call(`GET ${base}/download/${id}`, { authorization });
  return { id, text };
}

async function countKeys(store: Store, kind: number): Promise<number> {
  const range = under(featurePrefix("securityHub", kind));
  return (await withSnapshot(store, (reader) => reader.count(range, { skip: 0, limit: 0 }))).total;
}

check("an export has Harbor's columns, and formulas stay text", async (api) => {
  const fields = {
    package: { name: '=SUM(1,"2")', version: " +1;=2" },
    fixedVersion: "@1",
    cweIds: ["CWE-1", "CWE-2"],
  };
  const findings = [finding("CVE-2024-0001", "High", 7.5, fields)];
  const { digest } = await pushScanned(api.store, "team/app:v1", findings);
  await pushScanned(api.store, "library/other:v1", findings);
  assert.deepEqual((await exported(api)).text.split("\n"), [
    "Repository,Artifact Digest,CVE,Package,Current Version,Fixed in version,Severity,CWE Ids," +
      "Additional Data,Scanner",
    `team/app,${digest},CVE-2024-0001,"'=SUM(1,""2"")","' +1;'=2",'@1,High,"CWE-1,CWE-2",` +
      '"{""CVSS"":{""nvd"":{""V3Score"":7.5,""V3Vector"":""CVSS:3.1/AV:N""}}}",Trivy',
    "",
  ]);
});

check("an export is filtered by repository, tag, label and CVE", async (api) => {
  await pushScanned(api.store, "team/app:v1", [finding("CVE-1", "Low", 1)]);
  await pushScanned(api.store, "team/web/ui:dev", [
    finding("CVE-2", "Low", 1),
    finding("CVE-3", "Low", 1),
  ]);
  await api.call("POST /api/v2.0/labels", { body: { name: "released", scope: "g" } });
  const labels = "/api/v2.0/projects/team/repositories/app/artifacts/v1/labels";
  await api.call(`POST ${labels}`, { body: { id: 1 } });
  const expected: [object, string[] | null][] = [
    [{ repositories: "web/**" }, ["CVE-2", "CVE-3"]],
    [{ tags: "{v*,latest}" }, ["CVE-1"]],
    [{ labels: [1, 2] }, ["CVE-1"]],
    [{ cveIds: "CVE-1,CVE-3" }, ["CVE-1", "CVE-3"]],
    [{ tags: "none" }, null],
  ];
  for (const [criteria, ids] of expected) {
    assert.deepEqual((await exported(api, criteria)).text.match(/CVE-\d/g), ids);
  }
  const projects = [await teamId(api)];
  for (const body of [
    {},
    { projects: [1, 2] },
    { projects, tags: "a b" },
    { projects, tags: "{" },
  ]) {
    assert.equal(codeOf(await api.call(`POST ${base}`, { body, headers })), "400 BAD_REQUEST");
  }
  assert.equal(codeOf(await api.call(`POST ${base}`, { body: { projects } })), "400 BAD_REQUEST");
});

check("only the requester reads an export, and only while it has the permission", async (api) => {
  const dana = await api.addUser("dana", "developer");
  const { id } = await exported(api, {}, dana.authorization);
  const listed = async (authorization: string) =>
    (await api.call(`GET ${base}/executions`, { authorization })).json.items.length;
  assert.deepEqual([await listed(dana.authorization), await listed(admin)], [1, 0]);
  const paths = [`${base}/execution/${id}`, `${base}/download/${id}`];
  for (const path of paths) assert.equal(codeOf(await api.call(`GET ${path}`)), "403 FORBIDDEN");

  const members = "/api/v2.0/projects/team/members";
  const [member] = (await api.call(`GET ${members}?entityname=dana`)).json;
  await api.call(`PUT ${members}/${member.id}`, { body: { role_id: 3 } });
  for (const path of paths) {
    assert.equal(codeOf(await api.call(`GET ${path}`, dana)), "403 FORBIDDEN");
  }
  assert.equal(await listed(dana.authorization), 0);
});

check("a requester retains ten exports, for a day", async (api) => {
  const { store, env } = api;
  let id = 0;
  for (let count = 0; count < 11; count += 1) ({ id } = await exported(api));
  await deleteExpiredExports(store, env.clock);
  assert.deepEqual([await countKeys(store, 1), await countKeys(store, 2)], [10, 10]);
  api.pass(exportLifetimeMs);
  assert.equal((await api.call(`GET ${base}/execution/${id}`)).json.file_present, false);
  assert.equal(codeOf(await api.call(`GET ${base}/download/${id}`)), "404 NOT_FOUND");
  await deleteExpiredExports(store, env.clock);
  assert.deepEqual([await countKeys(store, 1), await countKeys(store, 2)], [0, 0]);
});

check("a large export is served complete, and one above the limit leaves nothing", async (api) => {
  const { env, store } = api;
  const large = { package: { name: "é".repeat(10_000), version: "1" } };
  const findings = Array.from({ length: 150 }, (_, n) => finding(`CVE-${n}`, "Low", 1, large));
  await pushScanned(store, "team/app:v1", findings);
  const { text } = await exported(api);
  assert.equal(text.split(large.package.name).length, 151);
  assert.equal(await countKeys(store, 2), 3);

  const { reports } = createScanning(env, api, { version: "1" });
  const job = createExportJob(createScanSource(env.clock, { store, reports }), 2 * 2 ** 20);
  const all = { labels: [], repositories: "", tags: "", cveIds: "" };
  const parameters = { ...all, owner: "test", projectId: await teamId(api) };
  const context = { env, log: new JobLog(env.clock, 0), execution: 1, report: () => undefined };
  await assert.rejects(job.run(context, parameters, new AbortController().signal), /exceeds 2 MiB/);
  assert.deepEqual([await countKeys(store, 1), await countKeys(store, 2)], [1, 3]);
});
