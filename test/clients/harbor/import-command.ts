// What the tests of `sampan import harbor` share, on a running Harbor and on its recorded replies.

import { equal } from "node:assert/strict";
import { join } from "node:path";
import { type Api, readDocument } from "@sampan/state";
import type { ImportReport } from "@sampan/state/harbor";
import { type CommandResult, tryRun } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import type { Server } from "./servers.ts";

type Address = Pick<Server, "url" | "login">;

export const importRecording = join(root, "test/clients/harbor/testdata/import.jsonl");
/** Stands for the host of the endpoint stub in the recording. */
export const recordedStubHost = "stub.invalid";

export function importCommand(from: Address, to: Address, common: readonly string[] = []) {
  const args = [
    sampanProgram(),
    "import",
    "harbor",
    from.url,
    "--username",
    from.login.username,
    ...common,
  ];
  const environment = {
    SAMPAN_URL: to.url,
    SAMPAN_PASSWORD: to.login.password,
    HARBOR_PASSWORD: from.login.password,
  };
  async function run(...flags: string[]): Promise<CommandResult> {
    const result = await tryRun(process.execPath, [...args, ...flags], { environment });
    // The harness also sends SIGKILL if the test itself is interrupted.
    equal(result.signal, undefined, `the import was ended by ${result.signal}: ${result.stderr}`);
    return result;
  }
  async function report(...flags: string[]): Promise<ImportReport> {
    const { code, stdout, stderr } = await run("--json", ...flags);
    if (stdout === "") throw new Error(`the import exited with ${code}: ${stderr}`);
    const parsed: ImportReport = JSON.parse(stdout);
    equal(code, failuresOf(parsed).length > 0 ? 1 : 0);
    return parsed;
  }
  return { args, environment, run, report };
}

export function failuresOf({ findings }: ImportReport): string[] {
  return findings
    .filter(({ type }) => type === "missing" || type === "conflict")
    .map(({ type, subject }) => `${type} ${subject}`)
    .sort();
}

/** Returns the ID of each object, except for the built-in ones and those that share their parent's. */
export async function idsOf(api: Api): Promise<Record<string, number | string>> {
  const { objects } = await readDocument(api);
  const numbered = objects.filter(
    ({ kind, keys }) =>
      (kind.key || kind.name === "retention policy") && keys.at(-1) !== kind.builtIn,
  );
  return Object.fromEntries(
    numbered.map(({ kind, keys, id }) => [`${kind.name} ${keys.join("/")}`, id]),
  );
}
