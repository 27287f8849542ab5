// The file through which `sampan preheat` finds the supernode of a data directory. Only the
// directory's owner can read it, and it is rewritten at every start.

import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { err, errorCode, errorMessage, ok, type Result } from "@sampan/env";

export interface PreheatAccess {
  readonly url: string;
  readonly token: string;
}

const name = "preheat-access";

/** The file need not be durable, because it is useless once the process has ended. */
export async function saveLocalAccess(directory: string, access: PreheatAccess): Promise<void> {
  await removeLocalAccess(directory);
  await writeFile(join(directory, name), `${access.url} ${access.token}\n`, { mode: 0o600 });
}

export async function removeLocalAccess(directory: string): Promise<void> {
  await rm(join(directory, name), { force: true });
}

/** The error is one line for the operator. */
export async function readLocalAccess(directory: string): Promise<Result<PreheatAccess, string>> {
  const notRunning = `no supernode is running in ${directory}; start one, correct --data, or use --supernode`;
  try {
    const [url = "", token] = (await readFile(join(directory, name), "utf8")).trim().split(" ");
    return URL.canParse(url) && token !== undefined ? ok({ url, token }) : err(notRunning);
  } catch (error) {
    if (errorCode(error) === "ENOENT") return err(notRunning);
    const remedy = "run this as the supernode's user, or use --supernode";
    return err(`cannot read ${directory}: ${errorMessage(error)}; ${remedy}`);
  }
}
