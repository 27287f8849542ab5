// Builds the OCI conformance suite from its Go module at a pinned version, runs it against a
// registry and parses its report. The counts are the suite's own.

import { existsSync } from "node:fs";
import { mkdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { goEnvironment } from "../clients/compilers.ts";
import type { RegistryUnderTest } from "../clients/registry/registry-under-test.ts";
import { run, tryRun } from "../harness/command.ts";
import { root } from "../harness/root.ts";

/** A commit of distribution-spec's main branch, with the cases of 1.1 and the additions of 1.2. */
const suiteVersion = "v0.0.0-20260831232431-97274622c111";
const suiteModule = "github.com/opencontainers/distribution-spec/conformance";
const buildTimeoutMs = 300_000;
const runTimeoutMs = 300_000;

/**
 * The optional features that Sampan supports. Sparse manifests are not among them: a manifest that
 * references missing content is rejected, as the specification allows (end-7) and as Harbor does.
 */
const optionalParts = {
  OCI_API_BLOBS_DIGEST_HEADER: "true",
  OCI_API_BLOBS_MOUNT_ANONYMOUS: "true",
  OCI_API_BLOBS_UPLOAD_CANCEL: "true",
  OCI_API_MANIFESTS_DIGEST_HEADER: "true",
  OCI_API_MANIFESTS_TAG_PARAM: "true",
  OCI_DATA_SHA512: "true",
} as const;

export const noGo = "Go is not installed, and the suite is built from its source";

/** Builds the suite once per version, and returns its path. */
export async function buildSuite(go: string): Promise<string> {
  const folder = join(root, "node_modules", ".cache", `oci-conformance-${suiteVersion}`);
  const program = join(folder, "conformance");
  if (existsSync(program)) return program;
  const building = `${folder}-${process.pid}`;
  await mkdir(building, { recursive: true });
  try {
    await run(go, ["install", `${suiteModule}@${suiteVersion}`], {
      environment: { GOBIN: building, ...goEnvironment },
      timeoutMs: buildTimeoutMs,
    });
    await rename(building, folder);
  } finally {
    await rm(building, { recursive: true, force: true });
  }
  return program;
}

export interface SuiteReport {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** The cases that did not pass, or the end of the suite's output if it wrote no report. */
  readonly lines: readonly string[];
}

/** Runs over plain HTTP and writes the reports to `folder`. `report.html` shows every request. */
export async function runSuite(
  program: string,
  registry: RegistryUnderTest,
  folder: string,
): Promise<SuiteReport> {
  const { host, publicProject, privateProject } = registry;
  const result = await tryRun(program, [], {
    directory: folder,
    timeoutMs: runTimeoutMs,
    environment: {
      ...optionalParts,
      OCI_VERSION: "dev",
      OCI_RESULTS_DIR: folder,
      OCI_REGISTRY: host,
      OCI_TLS: "disabled",
      OCI_REPO1: `${publicProject}/conformance-1`,
      OCI_REPO2: `${privateProject ?? publicProject}/conformance-2`,
      OCI_USERNAME: registry.username,
      OCI_PASSWORD: registry.password,
    },
  });
  const report = join(folder, "junit.xml");
  if (!existsSync(report)) {
    const said = `${result.stdout}${result.stderr}`.slice(-1_000);
    return { passed: 0, failed: 1, skipped: 0, lines: [`the suite gave no report: ${said}`] };
  }
  return readReport(await readFile(report, "utf8"));
}

/**
 * Parses the suite's JUnit XML. Like its summary, the header counts both cases and their groups.
 */
export function readReport(xml: string): SuiteReport {
  const head = /<testsuite name="[^"]*" ([^>]*)>/.exec(xml)?.[1] ?? "";
  // The suite omits zero counts, except for tests, failures and errors.
  const countOf = (name: string, absent = Number.NaN) =>
    Number(new RegExp(`${name}="([0-9]+)"`).exec(head)?.[1] ?? absent);
  const tests = countOf("tests");
  const failed = countOf("failures") + countOf("errors");
  const skipped = countOf("skipped", 0);
  const lines = [...xml.matchAll(/<testcase name="([^"]*)"[^>]*? status="([a-z]+)"/g)]
    .filter(([, , status]) => status !== "passed")
    .map(([, name, status]) => `${status} ${name}`);
  // A report without a case proves nothing.
  if (!(tests > 0) || Number.isNaN(failed + skipped)) {
    return { passed: 0, failed: 1, skipped: 0, lines: ["the suite's report counts nothing"] };
  }
  return { passed: tests - failed - skipped, failed, skipped, lines };
}
