// The payloads of scans and retention runs. This registry allows no network, so its guard refuses
// the receiver, and the payloads are read from the history.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { npmLayer } from "@sampan/scanner/testing";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { digestOf, repository, tag, withMeta } from "../../base/meta/testing/meta-world.ts";
import { reportMediaTypes, webhookEventTypes } from "../../base/schema/index.ts";
import { findProject } from "../../base/settings/projects/projects.store.ts";
import { artifacts, check, waitFor } from "../../security/scanning/testing/scan-world.ts";
import { payloadOf } from "./payloads.ts";
import { savePolicy } from "./policies.store.ts";
import { parsePolicy } from "./policy-request.api.ts";
import { startReceiver } from "./testing/receiver.ts";

const project = "library" as ProjectName;
const origin = "https://registry.example";

check("scans that complete, stop or fail are reported with their overview", async (world) => {
  const { env, store, call } = world;
  const receiver = await startReceiver(test);
  const event_types = webhookEventTypes.filter((type) => type.startsWith("SCANNING"));
  const targets = [{ type: "http", address: receiver.url }];
  const fields = parsePolicy({ name: "ci", enabled: true, event_types, targets });
  const projectId = (await withSnapshot(store, (at) => findProject(at, project)))?.id ?? 0;
  ok(fields.ok);
  const change = { id: null, project, projectId, origin, fields: fields.value };
  ok((await savePolicy(store, change, { actor: "admin", nowMs: 0 })).ok);

  const layer = npmLayer("lodash", "4.17.15");
  const image = await world.image([layer], ["v1"]);
  const release = world.hold(layer);
  await call(`POST ${artifacts}/v1/scan`);
  await call(`POST ${artifacts}/v1/scan/stop`, { body: {} });
  release();
  const overview = await world.scan(image);
  await world.scan(await world.image([{ ...layer, bytes: "not an archive" }]));
  await call(`POST ${artifacts}/v1/scan`, { body: { scan_type: "sbom" } });
  const executions = await waitFor(env, async () => {
    const { json } = await call("GET /projects/library/webhook/policies/1/executions?sort=id");
    return json.length === 4 && json[0].status_message !== "" && json;
  });
  match(executions[0].status_message, /is not a public address/);
  deepEqual(receiver.received, []);
  const [stopped, completed, failed, sbom] = executions.map(
    (each: { extra_attrs: { payload: string } }) => JSON.parse(each.extra_attrs.payload),
  );
  deepEqual([stopped.type, failed.type], ["SCANNING_STOPPED", "SCANNING_FAILED"]);
  equal(completed.type, "SCANNING_COMPLETED");
  deepEqual(completed.event_data.resources, [
    {
      digest: image.digest,
      tag: "v1",
      resource_url: "registry.example/library/app:v1",
      scan_overview: { [reportMediaTypes[0]]: overview },
    },
  ]);
  deepEqual(sbom.event_data.scan, { scan_type: "sbom" });
  match(sbom.event_data.resources[0].sbom_overview.sbom_digest, /^sha256:/);
});

test("a retention run names what it deleted, and oversized data is left out", () =>
  withMeta({}, async ({ read }) => {
    const digest = digestOf("a");
    const rule = { template: "always", params: {}, tag_selectors: [], scope_selectors: {} };
    const event = {
      type: "retention.finished",
      seq: 1,
      occurredMs: 2_500,
      actor: "admin",
      repository: repository("library/app"),
      policyId: 7,
      executionId: 1,
      status: "Success",
      total: 3,
      retained: 1,
      deleted: [[tag("v1")], []].map((tags) => ({ digest, tags })),
    } as const;
    const context = {
      type: "TAG_RETENTION",
      project: { name: project, public: true },
      origin,
    } as const;
    const dataWith = async (rules: (typeof rule)[]) =>
      (await read((reader) => payloadOf(reader, { ...event, rules }, context))).event_data;
    const deleted = { type: "image", status: "SUCCESS", references: null };
    deepEqual(await dataWith([rule]), {
      retention: {
        total: 3,
        retained: 1,
        harbor_hostname: "registry.example",
        project_name: "library",
        retention_policy_id: 7,
        retention_rule: [rule],
        result: "SUCCESS",
        deleted_artifact: ["app:v1", `app@${digest}`].map((name_tag) => ({ ...deleted, name_tag })),
      },
    });
    const large = await dataWith(Array.from({ length: 1_000 }, () => rule));
    deepEqual(Object.keys(large), ["repository", "custom_attributes"]);
  }));
