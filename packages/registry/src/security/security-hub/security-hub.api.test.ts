// The security summary, the vulnerability search and the list of affected images, over HTTP.

import assert from "node:assert/strict";
import { type Answer, type Api, check, codeOf } from "../../access/api/testing/api-world.ts";
import { finding, pushScanned } from "./testing/scanned.ts";

const base = "/api/v2.0/security";
const worst = finding("CVE-2024-0001", "Critical", 9.8, { aliases: ["GHSA-aaaa-bbbb-cccc"] });
const unfixed = finding("CVE-2024-0002", "High", 7.5, {
  fixedVersion: null,
  package: { name: "zlib", version: "1.2" },
});
const unscored = finding("CVE-2024-0003", "Negligible", null);

async function seed({ store }: Api) {
  const web = await pushScanned(store, "library/web:v1", [unscored, worst]);
  const app = await pushScanned(store, "team/app:v2", [unfixed, worst]);
  await pushScanned(store, "team/fedora:v1", [], ["fedora 40 is not in the feed"]);
  return { web, app };
}

const rowsOf = ({ json }: Answer): string[] =>
  json.map(
    (item: Record<string, string>) => `${item["repository_name"]} ${item["cve_id"]?.at(-1)}`,
  );

check("the summary adds up all images and ranks the dangerous ones", async (api) => {
  const { web, app } = await seed(api);
  assert.deepEqual((await api.call(`GET ${base}/summary`)).json, {
    critical_cnt: 2,
    high_cnt: 1,
    medium_cnt: 0,
    low_cnt: 0,
    none_cnt: 1,
    unknown_cnt: 0,
    total_vuls: 4,
    fixable_cnt: 3,
    scanned_cnt: 3,
    not_covered_cnt: 1,
    total_artifact: 3,
  });
  const more = [1, 2, 3, 4].map((score) => finding(`CVE-2020-000${score}`, "Low", score));
  const low = await pushScanned(api.store, "library/low:v1", more);
  const query = "with_dangerous_cve=true&with_dangerous_artifact=true";
  const { json } = await api.call(`GET ${base}/summary?${query}`);
  assert.deepEqual(
    json.dangerous_artifacts.map(({ digest }: { digest: string }) => digest),
    [app.digest, web.digest, low.digest],
  );
  assert.deepEqual(
    json.dangerous_cves.map((cve: { cvss_score_v3: number }) => cve.cvss_score_v3),
    [9.8, 7.5, 4, 3, 2],
  );
});

check("the search applies each of Harbor's filters, with the highest score first", async (api) => {
  const { app } = await seed(api);
  const team = (await api.call("GET /api/v2.0/projects/team")).json.project_id;
  const inTeam = ["team/app 1", "team/app 2"];
  const expected = {
    "": ["library/web 1", "team/app 1", "team/app 2", "library/web 3"],
    "cve_id=CVE-2024-0003": ["library/web 3"],
    "cve_id=ghsa-aaaa-bbbb-cccc,tag=v1": ["library/web 1"],
    "severity=High": ["team/app 2"],
    "status=affected": ["team/app 2"],
    "package=zlib": ["team/app 2"],
    "cvss_score_v3=[0~7.5]": ["team/app 2"],
    [`project_id=${team}`]: inTeam,
    "project_id=999": [],
    "repository_name=team/app": inTeam,
    [`digest=${app.digest}`]: inTeam,
  };
  for (const [q, rows] of Object.entries(expected)) {
    const found = await api.call(`GET ${base}/vul?q=${encodeURIComponent(q)}`);
    assert.deepEqual(rowsOf(found), rows, q);
  }
  const page = await api.call(`GET ${base}/vul?page=2&page_size=1&with_tag=true`);
  assert.deepEqual([rowsOf(page), page.json[0].tags], [["team/app 1"], ["v2"]]);
  assert.equal(page.headers.get("x-total-count"), "4");
  for (const q of ["colour=red", "cvss_score_v3=high", "project_id=team"]) {
    assert.equal(codeOf(await api.call(`GET ${base}/vul?q=${q}`)), "400 BAD_REQUEST", q);
  }
});

check("tune_count hides only a total above 1,000", async ({ store, call }) => {
  const many = Array.from({ length: 1_000 }, (_, n) => finding(`CVE-2024-${n}`, "Low", 1));
  await pushScanned(store, "library/app:v1", many);
  const total = async (query: string) =>
    (await call(`GET ${base}/vul?${query}`)).headers.get("x-total-count");
  assert.equal(await total("tune_count=true"), "1000");
  await pushScanned(store, "library/app:v2", [worst]);
  assert.deepEqual([await total("tune_count=true"), await total("")], ["-1", "1001"]);
});

check("affected images are listed only from projects that the caller may read", async (api) => {
  await seed(api);
  const outsider = await api.addUser("olga");
  const guest = await api.addUser("gus", "guest");
  const path = `${base}/affected?cve_id=ghsa-AAAA-bbbb-cccc`;
  assert.deepEqual(rowsOf(await api.call(`GET ${path}`, outsider)), ["library/web 1"]);
  assert.equal(codeOf(await api.call(`GET ${path}&project=team`, outsider)), "403 FORBIDDEN");
  assert.deepEqual(rowsOf(await api.call(`GET ${path}&project=team`, guest)), ["team/app 1"]);
  assert.equal(codeOf(await api.call(`GET ${path}&after=x`)), "400 BAD_REQUEST");

  const pages: string[][] = [];
  for (let next: string | undefined = `${path}&page_size=1`; next !== undefined;) {
    const page: Answer = await api.call(`GET ${next}`, guest);
    pages.push(rowsOf(page));
    next = /<(.*)>/.exec(page.headers.get("link") ?? "")?.[1];
  }
  assert.deepEqual(pages, [["library/web 1"], ["team/app 1"], []]);
});
