// The calls to Harbor's API that the scan checks make, as the administrator.

import { equal, ok } from "node:assert/strict";
import { waitFor } from "../../harness/wait.ts";

/** One entry of a vulnerability report. */
export interface Vulnerability {
  readonly id: string;
  readonly aliases: readonly string[];
  readonly package: string;
  readonly version: string;
  readonly fix_version: string;
  readonly package_type: string;
  readonly layer: string;
}

export interface Report {
  readonly vulnerabilities: readonly Vulnerability[];
  readonly coverage: { readonly covered: boolean; readonly reasons: readonly string[] };
  readonly warnings: readonly string[];
}

export interface Api {
  /** Returns the parsed body. Throws unless the status is 2xx. */
  send<Body>(method: string, path: string, body?: object): Promise<Body>;
  /** Waits until a scan that has been requested succeeds, and returns its report. */
  waitForReport(artifactPath: string): Promise<Report>;
  /** Waits until an SBOM that has been requested is written, and returns it as CycloneDX. */
  waitForSbom<Document>(artifactPath: string): Promise<Document>;
}

interface Overview {
  readonly scan_status: string;
  readonly error?: string;
}

interface Artifact {
  readonly scan_overview?: Readonly<Record<string, Overview>>;
  readonly sbom_overview?: Overview;
}

/** Only ends a scan that hangs. */
const scanTimeoutMs = 300_000;

export function createApi(host: string, password: string): Api {
  const send: Api["send"] = async (method, path, body) => {
    const response = await fetch(`http://${host}/api/v2.0/${path}`, {
      method,
      headers: {
        authorization: `Basic ${btoa(`admin:${password}`)}`,
        ...(body !== undefined && { "content-type": "application/json" }),
      },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.text();
    ok(response.ok, `${method} ${path} returned ${response.status}: ${text}`);
    return text === "" ? undefined : JSON.parse(text);
  };

  const waitForSuccess = async (readOverview: () => Promise<Overview | undefined>) => {
    const { scan_status: status, error } = await waitFor("the scan", readOverview, {
      until: (overview) => !["Pending", "Running"].includes(overview.scan_status ?? "Pending"),
      timeoutMs: scanTimeoutMs,
    });
    equal(status, "Success", `the scan's status is ${status}: ${error ?? "no error"}`);
  };

  const waitForReport: Api["waitForReport"] = async (artifactPath) => {
    await waitForSuccess(async () => {
      const artifact = await send<Artifact>("GET", `${artifactPath}?with_scan_overview=true`);
      return Object.values(artifact.scan_overview ?? {})[0];
    });
    const path = `${artifactPath}/additions/vulnerabilities`;
    const [report] = Object.values(await send<Record<string, Report>>("GET", path));
    ok(report, "the artifact has no report");
    return report;
  };

  const waitForSbom: Api["waitForSbom"] = async (artifactPath) => {
    await waitForSuccess(async () => {
      const artifact = await send<Artifact>("GET", `${artifactPath}?with_sbom_overview=true`);
      return artifact.sbom_overview;
    });
    return await send("GET", `${artifactPath}/sbom?format=cyclonedx`);
  };
  return { send, waitForReport, waitForSbom };
}
