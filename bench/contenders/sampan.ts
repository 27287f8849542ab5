// The built Sampan registry (`sampan up`), with authentication or, like its peers, without.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { root } from "#harness/root";
import { type Contender, startServer } from "../harness/process.ts";

export const adminPassword = "bench-password-1";

export const sampanProgram = join(root, "packages/cli/bin/sampan.cjs");

/** A `sampan` program, and the settings that it needs on this runtime. */
export interface Build {
  readonly program: string;
  readonly settings: Readonly<Record<string, string>>;
}

export const ownBuild: Build = { program: sampanProgram, settings: {} };

/** `env` is added to the benchmark's settings. */
export function createSampan(
  auth: "none" | "password",
  env: Readonly<Record<string, string>> = {},
  program = sampanProgram,
): Contender {
  const name = auth === "none" ? "sampan" : "sampan-auth";
  return {
    name,
    missing: () => null,
    start: async (directory) => {
      const data = join(directory, name);
      mkdirSync(data, { recursive: true });
      const listen = await freeAddress();
      return startServer({
        name,
        file: process.execPath,
        directory: data,
        args: [program, "up"],
        env: {
          SAMPAN_DATA: join(data, "data"),
          SAMPAN_LISTEN: listen,
          SAMPAN_ADMIN_LISTEN: await freeAddress(),
          SAMPAN_AUTH: auth,
          SAMPAN_ADMIN_PASSWORD: adminPassword,
          SAMPAN_LOG_LEVEL: "warn",
          ...env,
        },
        url: `http://${listen}`,
        readyPath: "/readyz",
      });
    },
  };
}
