// The commands of Sampan with which an operator checks a log and a cluster.

import { tryRun } from "../../../harness/command.ts";
import { sampanProgram } from "../../registry/registry-under-test.ts";

const sampan = (...args: string[]) => tryRun(process.execPath, [sampanProgram(), ...args]);

/** Returns the checks of log backups and restores that have a finding. */
export async function logFindings(pd: string): Promise<string[]> {
  const report = JSON.parse((await sampan("doctor", "--pd", pd, "--json")).stdout);
  const checks: string[] = report.findings.map(({ check }: { check: string }) => check);
  return checks.filter((check) => check.startsWith("kv-log-"));
}

/** Returns the exit code, followed by the output. */
export async function verifyLog(location: string): Promise<string> {
  const { code, stderr, stdout } = await sampan("backup", "verify", location);
  return `${code} ${stdout}${stderr}`;
}
