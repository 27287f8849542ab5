import { deepEqual } from "node:assert/strict";
import test from "node:test";
import { confine } from "./confine.ts";
import { Findings } from "./finding.ts";
import { planMerge } from "./merge.ts";
import { unitsOf } from "./units.ts";

test("a project's scanner is a conflict only if it was chosen in Sampan", async () => {
  const ledger = {
    get: () => undefined,
    keys: () => [],
    isShared: () => false,
    write: async () => {},
  };
  const scanners = ["a", "b", "c"].map((name) => ({ name, url: `https://${name}.example.com` }));
  const projects = [{ name: "plain" }, { name: "chosen", scanner: "c" }];
  const document = { scanners, default_scanner: "Sampan", projects };
  const desired = {
    scanners,
    default_scanner: "a",
    projects: projects.map(({ name }) => ({ name, scanner: "b" })),
  };
  const reading = {
    document,
    notes: [],
    objects: [],
    facts: { caller: null, projectsWithImages: [] },
  };
  const findings = new Findings();
  const changes = await planMerge(ledger, reading, desired, {
    overwrite: false,
    report: findings.report,
  });
  deepEqual(
    changes.map(({ subject }) => subject),
    ["default scanner", "project scanner plain"],
  );
  deepEqual(
    findings.sorted().map(({ subject }) => subject),
    ["project scanner chosen"],
  );
});

test("--overwrite keeps a mirror, platforms and StartTLS, which Harbor does not have", async () => {
  const registries = [{ name: "up", type: "harbor", url: "https://up.example.com" }];
  const project = { name: "hub", proxy_cache: "up" };
  const policy = { name: "copy", to: "up" };
  const current = {
    settings: { ldap_url: "a.test", ldap_start_tls: true, ldap_nested_groups: true },
    registries,
    projects: [{ ...project, mirror: true }],
    replication: [{ ...policy, platforms: ["linux/arm64"] }],
  };
  const destination = {
    current,
    projects: new Set(["hub"]),
    otherProjects: [],
    users: new Map(),
    urls: [],
    withDeleted: new Set<string>(),
    isImported: () => true,
  };
  const { report } = new Findings();
  const harbor = {
    settings: { ldap_url: "b.test" },
    registries,
    projects: [{ ...project, public: true }],
    replication: [{ ...policy, description: "new" }],
  };
  const changes = await planMerge(
    { get: () => undefined, keys: () => [], isShared: () => false, write: async () => {} },
    { document: current, notes: [], objects: [], facts: { caller: null, projectsWithImages: [] } },
    confine(harbor, destination, report),
    { overwrite: true, report },
  );
  deepEqual(
    changes.map(({ fields }) => fields),
    [["ldap_url"], ["public"], ["description"]],
  );
});

test("a shared name does not count as a change made in Sampan", () => {
  const units = (shared_name: boolean) => unitsOf({ projects: [{ name: "shop", shared_name }] });
  deepEqual(units(true), units(false));
});
