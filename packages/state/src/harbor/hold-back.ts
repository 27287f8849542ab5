// The configuration that Sampan has until the cut-over. While Harbor is in service, Sampan must not
// delete, replicate or notify, nor refuse or add to what the import copies.

import type { Document, Project } from "../document/document.ts";

export function holdBack(document: Document): Document {
  // The second setting is valid only with the first.
  const {
    audit_log_forward_endpoint: _,
    skip_audit_log_database: __,
    ...settings
  } = document.settings ?? {};
  return {
    ...document,
    settings,
    schedules: { scan_all: document.schedules?.scan_all },
    replication: switchOff(document.replication),
    projects: document.projects?.map(holdBackProject),
  };
}

function holdBackProject(project: Project): Project {
  const { auto_sbom_generation: _, ...metadata } = project.metadata ?? {};
  return {
    ...project,
    metadata,
    quota: "unlimited",
    // The rules stay as they are, so that a dry run shows what they will do.
    retention: project.retention && { ...project.retention, schedule: undefined },
    webhooks: switchOff(project.webhooks),
    preheat: switchOff(project.preheat),
  };
}

function switchOff<Rule>(rules: readonly Rule[] | undefined): Rule[] {
  return (rules ?? []).map((rule) => ({ ...rule, enabled: false }));
}
