// Scanning: Sampan and Trivy scan one Debian image with the same advisories, and podman pulls it
// through the pull gate. No check depends on a Debian finding, because the mirror's packages change.

import { deepEqual, equal, ok } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { writeLayout } from "@sampan/oci/testing";
import { expectRefusal, run, tryRun } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { containersEnvironment, pushWithSkopeo } from "../registry/containers-tools.ts";
import { podman } from "../registry/podman.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import type { Vulnerability } from "./api.ts";
import { readScanImage, scanImageNeeds } from "./image.ts";
import { startScanningRegistry } from "./registry.ts";
import {
  advisoryFolder,
  trivyArguments,
  trivyNeed,
  trivyProgram,
  writeTrivyDatabase,
} from "./trivy.ts";
import { type TrivyFinding, unpairedFindings } from "./trivy-findings.ts";

export const scan: Client = {
  name: "scan",
  needs: [
    ...podman.needs,
    { command: "skopeo", packages: ["skopeo"] },
    ...scanImageNeeds,
    trivyNeed,
  ],
  needsRoot: true,
  onlyWay: "http",
  mayBeMissing: true,
  dataFolder: advisoryFolder,
  prepare,
};

interface TrivyResult {
  readonly Type: string;
  readonly Vulnerabilities?: readonly TrivyFinding[];
}

/** Sampan's package types, with Trivy's name for each. */
const trivyTypes = { deb: "debian", npm: "node-pkg", pypi: "python-pkg", golang: "gobinary" };
const project = "projects/library";
const artifact = `${project}/repositories/debian/artifacts/old`;

async function prepare(given: Bench): Promise<readonly Check[]> {
  const { bench, api } = await startScanningRegistry(given);
  const { folder, registry } = bench;
  const { host } = registry;
  const reference = `${host}/library/debian:old`;
  const environment = await containersEnvironment(bench);
  const podman = (...args: string[]) => run("podman", args, { environment });
  bench.atEnd(async () => void (await podman("system", "reset", "--force")));
  const pull = ["pull", "--quiet", reference];

  const layout = { path: join(folder, "image"), tag: "old" };
  await writeLayout(layout.path, { old: await readScanImage() });
  let ours: readonly Vulnerability[] = [];
  let theirs: readonly TrivyResult[] = [];
  const allow = (ids: readonly string[]) =>
    api.send("PUT", project, {
      metadata: { reuse_sys_cve_allowlist: "false" },
      cve_allowlist: { items: [...new Set(ids)].map((id) => ({ cve_id: id })) },
    });
  /** Prototype pollution in the image's minimist. */
  const criticalId = "CVE-2021-44906";

  return [
    {
      name: "runs when an image is pushed, and covers all of it",
      run: async () => {
        await api.send("PUT", project, { metadata: { auto_scan: "true" } });
        await pushWithSkopeo(bench, layout, { image: reference });
        const report = await api.waitForReport(artifact);
        ours = report.vulnerabilities;
        deepEqual(report.coverage, { covered: true, reasons: [] });
        deepEqual(report.warnings, []);
      },
    },
    {
      name: "is repeated by Trivy, which pulls the image from the registry",
      run: async () => {
        const cache = join(folder, "trivy");
        const output = join(folder, "trivy.json");
        await writeTrivyDatabase(cache);
        const source = ["--image-src=remote", "--insecure", `--output=${output}`, reference];
        await run(trivyProgram(), [...trivyArguments(cache), ...source], { environment });
        theirs = JSON.parse(await readFile(output, "utf8")).Results;
      },
    },
    ...Object.entries(trivyTypes).map(([type, trivyType]) => ({
      name: `finds the same vulnerabilities as Trivy in ${type} packages, in the same layers`,
      run: async () => {
        const results = theirs.filter((result) => result.Type === trivyType);
        ok(results.length > 0, `Trivy found no ${type} packages`);
        const findings = results.flatMap((result) => result.Vulnerabilities ?? []);
        ok(type === "deb" || findings.length > 0, "Trivy found no vulnerabilities");
        const own = ours.filter((each) => each.package_type === type);
        console.log(
          `     Sampan has ${own.length} findings, and Trivy matches ${findings.length} records`,
        );
        deepEqual(unpairedFindings(own, findings), { onlySampan: [], onlyTrivy: [] });
      },
    })),
    {
      name: "fails a CI job with --fail-on",
      run: async () => {
        const args = [
          sampanProgram(),
          "scan",
          "show",
          "library/debian:old",
          "--fail-on",
          "critical",
        ];
        const login = { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: registry.password };
        const { code, stdout, stderr } = await tryRun(process.execPath, args, {
          environment: login,
        });
        ok(code === 4 && stdout.includes(criticalId), `exit code ${code}: ${stderr}`);
      },
    },
    {
      name: "makes podman's pull fail with a message that names a CVE",
      run: async () => {
        await api.send("PUT", project, { metadata: { prevent_vul: "true", severity: "high" } });
        await expectRefusal("podman", pull, { environment, says: /CVE-\d{4}-\d+/ });
      },
    },
    {
      name: "still refuses the pull if one CVE is not on the allowlist, and names its fix",
      run: async () => {
        await allow(ours.map(({ id }) => id).filter((id) => id !== criticalId));
        const says = new RegExp(`${criticalId}.*minimist.*1\\.2\\.6`);
        await expectRefusal("podman", pull, { environment, says });
      },
    },
    {
      name: "lets podman pull and run the image once all CVEs are on the allowlist",
      run: async () => {
        await allow(ours.map(({ id }) => id));
        await podman(...pull);
        const output = await podman(
          "run",
          "--rm",
          "--network=none",
          reference,
          "/usr/local/bin/sample",
        );
        equal(output.trim(), "en");
      },
    },
  ];
}
