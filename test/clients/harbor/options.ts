// Inherited accessories and the audit log's settings: Harbor and Sampan pass the same checks.

import { deepEqual, rejects } from "node:assert/strict";
import type { ApiArtifact, ApiEvent } from "@sampan/registry/schema";
import { eventually } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { createProject, pushRelease } from "../replication/fixture.ts";
import { signedRelease } from "./replication.ts";
import { type Server, type Site, startSampan, uniqueName } from "./servers.ts";

export async function optionChecks(site: Site): Promise<Check[]> {
  return [site.harbor, await startSampan(site, "Sampan")].flatMap((server) => [
    { name: `${server.name} shows an index's signature on its child`, run: () => inherit(server) },
    { name: `${server.name} leaves disabled events out of the log`, run: () => disable(server) },
  ]);
}

async function inherit(server: Server): Promise<void> {
  const project = uniqueName("signed");
  const release = signedRelease();
  await createProject(project, server);
  await pushRelease(server, `${project}/app`, release);
  const read = (reference = "") =>
    server.api.read<ApiArtifact>(
      `/projects/${project}/repositories/app/artifacts/${reference}?with_inherited_accessory=true`,
    );
  const index = await read("v1");
  const child = await read(index.references?.[0]?.child_digest);
  deepEqual(index.inherited_accessories, undefined);
  deepEqual(
    child.inherited_accessories?.map((each) => [
      each.type,
      each.digest,
      each.subject_artifact_digest,
    ]),
    [["signature.cosign", release.signature.manifest.digest, index.digest]],
  );
}

async function disable(server: Server): Promise<void> {
  const configure = (settings: object) => server.api.send("PUT", "/configurations", settings);
  await rejects(configure({ skip_audit_log_database: true }), /returned 400/);
  await configure({ disabled_audit_log_event_types: "unknown_type, CREATE_project" });
  const project = uniqueName("quiet");
  await createProject(project, server);
  await server.api.send("DELETE", `/projects/${project}`);
  await eventually("the audit entries", async () => {
    const entries = await server.api.read<ApiEvent[]>(`/auditlog-exts?q=resource%3D${project}`);
    deepEqual(
      entries.map(({ operation }) => operation),
      ["delete"],
    );
  });
  await configure({ disabled_audit_log_event_types: "" });
}
