import { deepEqual } from "node:assert/strict";
import test from "node:test";
import { Findings } from "./finding.ts";
import { planMerge } from "./merge.ts";

test("a project's scanner is a conflict only if it was chosen in Sampan", async () => {
  const ledger = { get: () => undefined, keys: () => [], write: async () => {} };
  const scanners = ["a", "b", "c"].map((name) => ({ name, url: `https://${name}.example.com` }));
  const projects = [{ name: "plain" }, { name: "chosen", scanner: "c" }];
  const document = { scanners, default_scanner: "Sampan", projects };
  const desired = {
    scanners,
    default_scanner: "a",
    projects: projects.map(({ name }) => ({ name, scanner: "b" })),
  };
  const reading = { document, notes: [], facts: { caller: null, projectsWithImages: [] } };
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
