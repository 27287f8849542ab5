// A pinned library from PyPI, in a virtual environment of its own.

import { join } from "node:path";
import { isInstalled, run } from "../harness/command.ts";
import type { PreparedNeed } from "./client.ts";

export function pythonLibrary(command: string, name: string, version: string): PreparedNeed {
  return {
    command,
    version,
    whyUnavailable: () => (isInstalled("python3") ? null : "install Python 3 with venv"),
    async prepare(folder) {
      await run("python3", ["-m", "venv", folder]);
      const pinned = `${name}==${version}`;
      await run(join(folder, "bin", "pip"), ["install", "--disable-pip-version-check", pinned]);
    },
  };
}
