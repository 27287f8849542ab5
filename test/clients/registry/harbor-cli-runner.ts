// Runs harbor-cli with a configuration of its own.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expectRefusal, run } from "../../harness/command.ts";
import type { Bench } from "../client.ts";

export type Harbor = ReturnType<typeof createHarbor>;

export function createHarbor(bench: Bench) {
  const environment = {
    HOME: bench.folder,
    XDG_CONFIG_HOME: join(bench.folder, "config"),
    XDG_DATA_HOME: join(bench.folder, "data"),
    HARBOR_CLI_CONFIG: join(bench.folder, "harbor.yaml"),
    // With this key, harbor-cli does not use the desktop keyring.
    HARBOR_ENCRYPTION_KEY: Buffer.alloc(32, "sampan").toString("base64"),
  };
  const options = { environment, directory: bench.folder };
  return {
    run: (...args: string[]) => run(program, args, options),
    /** Returns the command's JSON output, unwrapping the API response if necessary. */
    read: async (...args: string[]) => {
      const said = JSON.parse(await run(program, [...args, "-o", "json"], options));
      return said.Payload ?? said;
    },
    fails: (says: RegExp, ...args: string[]) => expectRefusal(program, args, { ...options, says }),
    /** Writes a JSON file and returns its path. */
    file: async (name: string, content: object) => {
      await writeFile(join(bench.folder, name), JSON.stringify(content));
      return join(bench.folder, name);
    },
  };
}

export const program = process.env["HARBOR_CLI"] || "harbor";
