// Writes the file of `sampan doctor --bundle`.

import { randomUUID } from "node:crypto";
import { realpath, rename, rm, stat, writeFile } from "node:fs/promises";
import { errorMessage } from "@sampan/env";
import { redact } from "@sampan/env/health";
import { CommandFailure } from "../failure.ts";
import { jsonText } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { readVersion } from "../version.ts";
import type { DoctorReport, HealthSource } from "./source.ts";

export async function writeBundle(
  terminal: Terminal,
  path: string,
  source: HealthSource,
  health: DoctorReport,
): Promise<void> {
  const server = await source.bundle().catch((error: unknown) => {
    terminal.err(`sampan: warning: the bundle lacks the server's part: ${errorMessage(error)}\n`);
    return { error: errorMessage(error) };
  });
  const { platform, arch, versions } = process;
  const client = { version: readVersion(), node: versions.node, platform, arch };
  const bundle = {
    created: new Date().toISOString(),
    address: source.name,
    client,
    health,
    server,
  };
  await writePrivately(path, `${jsonText(redact(bundle), 2)}\n`);
  terminal.err(
    `wrote ${path}; it has names of hosts, projects and users, so read it before you share it\n`,
  );
}

/** Replaces the file, because an existing one may be readable by other users. */
async function writePrivately(path: string, text: string): Promise<void> {
  const target = await realpath(path).catch(() => path);
  const temporary = `${target}.${randomUUID()}`;
  try {
    // A pipe or a device, such as /dev/stdout, must stay in place.
    if ((await stat(path).catch(() => null))?.isFile() === false)
      return await writeFile(path, text);
    await writeFile(temporary, text, { mode: 0o600, flag: "wx" });
    await rename(temporary, target);
  } catch (error) {
    await rm(temporary).catch(() => undefined);
    throw new CommandFailure(
      `cannot write the bundle: ${errorMessage(error).replace(temporary, path)}`,
    );
  }
}
