import { doesNotMatch, ok } from "node:assert/strict";
import { createNodeEnv } from "@sampan/env/node";
import { mediaTypes } from "@sampan/oci/model";
import { buildModel } from "@sampan/oci/testing";
import { check } from "../../access/api/testing/api-world.ts";
import { pushContent, pushModel } from "../../access/api/testing/content.ts";
import { createJobWorker } from "../../base/jobs/worker.ts";
import { createExporter } from "./exporter.api.ts";

check("the gauges count each project, and drop a deleted one", async (api) => {
  const { store } = api;
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const jobs = createJobWorker(env, { store, kinds: [] }, { owner: "test" });
  const exporter = createExporter(env, { store, jobs, version: "1" });
  const scrape = () => exporter.refresh(new AbortController().signal).then(env.renderMetrics);
  await api.call("POST /api/v2.0/projects", { body: { project_name: "shop", storage_limit: 900 } });
  for (const bytes of ["{}", "{ }"])
    await pushContent(api, { config: { mediaType: mediaTypes.ociConfig, bytes } });
  for (const format of ["docker", "ollama"] as const) await pushModel(api, buildModel(format));
  await scrape();
  const page = await scrape();
  for (const line of [
    'up{component="database"} 1',
    'project_total{public="false"} 2',
    'project_quota_byte{project_name="shop"} 900',
    'project_member_total{project_name="shop"} 1',
    'project_repo_total{project_name="library",public="true"} 1',
    'project_artifact_total{project_name="library",public="true",artifact_type="IMAGE"} 2',
    'project_artifact_total{project_name="library",public="true",artifact_type="CNAI"} 2',
    "statistics_total_project_amount 3",
  ]) {
    ok(page.includes(`\nharbor_${line}\n`), `${line} is not in ${page}`);
  }
  await api.call("DELETE /api/v2.0/projects/shop");
  doesNotMatch(await scrape(), /shop/);
});
