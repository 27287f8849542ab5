// Builds, finds and runs `br`, TiDB's backup program.

import { join } from "node:path";
import { tryRun } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import type { BuiltNeed } from "../client.ts";
import { type Site, tidbNeed } from "./servers.ts";

export const brNeed: BuiltNeed = {
  ...tidbNeed,
  command: "br",
  module: "github.com/pingcap/tidb/br/cmd/br",
  // Without a version, BR skips its checks of the stores, and does not replay log files in batches.
  linkerFlags: "-X github.com/pingcap/tidb/pkg/parser/mysql.TiDBReleaseVersion=v8.5.0",
};

export function brProgram(): string {
  return process.env["BR"] || join(programFolder(brNeed), brNeed.command);
}

/** Runs `br` and returns its standard output. If it fails, throws with the error that it printed. */
export type Br = (...args: readonly string[]) => Promise<string>;

const runMsMax = 600_000;
const shownCharsMax = 3_000;

/** The program logs to `br.log` in the site's folder, and does not see the user's cloud settings. */
export function createBr(pd: string, { folder }: Pick<Site, "folder">): Br {
  const common = ["--pd", pd, "--log-file", join(folder, "br.log")];
  return async (...args) => {
    const { code, signal, stderr, stdout } = await tryRun(brProgram(), [...args, ...common], {
      directory: folder,
      inheritEnvironment: false,
      environment: { HOME: folder, TMPDIR: folder, AWS_EC2_METADATA_DISABLED: "true" },
      timeoutMs: runMsMax,
    });
    if (code === 0) return stdout;
    const output = `${stdout}${stderr}`;
    const cause = /^Error: .*/ms.exec(output)?.[0].slice(0, shownCharsMax);
    const command = `br ${args.slice(0, 2).join(" ")}`;
    throw new Error(
      `${command} exited with ${signal ?? code}: ${cause ?? output.slice(-shownCharsMax)}`,
    );
  };
}
