// Installs and starts Azurite, Microsoft's emulator of Azure Storage: only its blob service, on loopback.

import { createHmac, randomBytes } from "node:crypto";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@sampan/env/testing/ports";
import { isPrepared, prepare, programFolder } from "../clients/built-programs.ts";
import type { PreparedNeed } from "../clients/client.ts";
import { isInstalled, run, startDaemon } from "../harness/command.ts";

const version = "3.35.0";
const account = "sampantest";
const sasVersion = "2022-11-02";
const dayMs = 86_400_000;

export const azuriteNeed: PreparedNeed = {
  command: "azurite",
  version,
  whyUnavailable: () => (isInstalled("npm") ? null : "npm is not installed"),
  async prepare(folder) {
    await mkdir(folder);
    const quiet = ["--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"];
    const args = ["install", "--prefix", folder, ...quiet, `azurite@${version}`];
    await run("npm", args, { directory: folder });
  },
};

export interface AzuriteOptions {
  /** Serves HTTPS with these PEM files, and also accepts bearer tokens. */
  readonly tls?: { readonly certificateFile: string; readonly keyFile: string };
}

export interface Account {
  readonly endpoint: string;
  readonly account: string;
  /** Generated for this server, in base64. */
  readonly key: string;
}

export interface Azurite extends Account {
  /** With `tls`, this process must trust the certificate (NODE_EXTRA_CA_CERTS). */
  createContainer(name: string): Promise<void>;
  /** Also deletes the data. */
  stop(): Promise<void>;
}

export async function startAzurite({ tls }: AzuriteOptions = {}): Promise<Azurite> {
  if (!isPrepared(azuriteNeed)) await prepare(azuriteNeed);
  const program = join(programFolder(azuriteNeed), "node_modules/azurite/dist/src/blob/main.js");
  const folder = await mkdtemp(join(tmpdir(), "sampan-azurite-"));
  const key = randomBytes(64).toString("base64");
  const port = await freePort();
  const args = [
    ...["--blobHost", "127.0.0.1", "--blobPort", String(port), "--location", join(folder, "data")],
    ...(tls ? ["--oauth", "basic", "--cert", tls.certificateFile, "--key", tls.keyFile] : []),
    ...["--silent", "--disableProductStyleUrl", "--disableTelemetry"],
  ];
  const daemon = startDaemon(process.execPath, [program, ...args], {
    directory: folder,
    // Azurite's own variables could send it to a database, and a suite's NODE_OPTIONS are for Sampan.
    inheritEnvironment: false,
    environment: { HOME: folder, AZURITE_ACCOUNTS: `${account}:${key}` },
    logFile: join(folder, "azurite.log"),
  });
  const stop = async (): Promise<void> => {
    await daemon.kill();
    await rm(folder, { recursive: true, force: true });
  };
  await daemon
    .ready(() => daemon.output().includes("successfully listens"))
    .catch(async (error: unknown) => {
      await stop();
      throw error;
    });
  const endpoint = `${tls ? "https" : "http"}://127.0.0.1:${port}/${account}`;
  const served = { endpoint, account, key };
  return { ...served, createContainer: (name) => createContainer(served, name), stop };
}

export async function createContainer(served: Account, name: string): Promise<void> {
  await request(served, `${name}?restype=container`, { method: "PUT" });
}

/**
 * Calls the REST interface with every permission, without the code under test. `path` starts with the
 * container and may have a query. Throws unless the call succeeds.
 */
export async function request(served: Account, path: string, init: RequestInit): Promise<Buffer> {
  const query = `${path.includes("?") ? "&" : "?"}${accountSas(served)}`;
  const response = await fetch(`${served.endpoint}/${path}${query}`, init);
  const body = Buffer.from(await response.arrayBuffer());
  if (!response.ok) throw new Error(`${init.method} ${path}: ${response.status} ${body}`);
  return body;
}

/** Returns a shared access signature for the account's blob service, which is valid for a day. */
export function accountSas({ account, key }: Account, permissions = "rwdlac"): string {
  const expiry = new Date(Date.now() + dayMs).toISOString().replace(/\.\d+Z$/, "Z");
  const signed = [account, permissions, "b", "sco", "", expiry, "", "", sasVersion, "", ""];
  const sig = createHmac("sha256", Buffer.from(key, "base64")).update(signed.join("\n"));
  const fields = { sv: sasVersion, ss: "b", srt: "sco", sp: permissions, se: expiry };
  return new URLSearchParams({ ...fields, sig: sig.digest("base64") }).toString();
}
