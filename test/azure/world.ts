// What the parts share: the Azurite that main.ts passes as JSON in the first argument, containers on
// it, and registries that use them.

import { equal } from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import type { AzureTarget } from "@sampan/oci/objects";
import { digestOf } from "../crash/content.ts";
import { launcher } from "../crash/registry/server.ts";
import { password, Registry } from "../crash/registry/single-registry.ts";
import { type CommandResult, tryRun } from "../harness/command.ts";
import { type Account, createContainer, type RestCall, request } from "./azurite.ts";

export type Settings = Readonly<Record<string, string>>;

export const given: Account & { readonly isShort: boolean } = JSON.parse(process.argv[2] ?? "");

const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
export const env = createNodeEnv({ service: "test", log: quiet });

const scratch = mkdtempSync(join(tmpdir(), "sampan-azure-"));
after(() => rmSync(scratch, { recursive: true }));

/** It is deleted after the file's last test. */
export function newFolder(): string {
  return mkdtempSync(join(scratch, "test-"));
}

/** A new container. Its methods do not use the code under test, and their keys follow the prefix. */
export interface Place {
  readonly url: string;
  readonly target: AzureTarget & { readonly prefix: string };
  /** The settings that put a registry's blobs here, without credentials. */
  readonly location: Settings;
  /** The same, with the account key. */
  readonly settings: Settings;
  /** `key` may have a query. */
  call(key: string, call: RestCall): Promise<Buffer>;
  put(key: string, body: Uint8Array): Promise<void>;
  /** Returns the first page. */
  list(folder: string): Promise<{ readonly key: string; readonly bytes: number }[]>;
}

export async function createPlace(served: Account = given): Promise<Place> {
  const { endpoint, account, key } = served;
  const [container, prefix] = [`c${randomUUID()}`, "site/eu/"];
  await createContainer(served, container);
  const url = `azure://${container}/${prefix.slice(0, -1)}`;
  const location = { SAMPAN_BLOBS: url, SAMPAN_AZURE_ENDPOINT: endpoint };
  const call: Place["call"] = (path, sent) =>
    request(served, `${container}/${prefix}${path}`, sent);
  return {
    url,
    target: { endpoint, account, container, prefix, credentials: { type: "key", key } },
    location,
    settings: { ...location, SAMPAN_AZURE_ACCOUNT: account, SAMPAN_AZURE_KEY: key },
    call,
    async put(path, body) {
      await call(path, { method: "PUT", headers: { "x-ms-blob-type": "BlockBlob" }, body });
    },
    async list(folder) {
      const query = `restype=container&comp=list&prefix=${prefix}${folder}`;
      const xml = String(await request(served, `${container}?${query}`, { method: "GET" }));
      const entries = xml.matchAll(/<Name>(.*?)<\/Name>.*?<Content-Length>(\d+)</gs);
      return [...entries].map(([, name = "", bytes]) => {
        return { key: name.slice(prefix.length), bytes: Number(bytes) };
      });
    },
  };
}

/** A registry and its data directory. */
export class Installation extends Registry {
  readonly data: string;
  readonly #logFile: string;
  readonly #settings: Settings;

  /** It does not start yet, and is killed after the test. */
  constructor(t: TestContext, settings: Settings, folder: string = newFolder()) {
    super(folder, settings);
    this.data = join(folder, "data");
    this.#logFile = join(folder, "server.log");
    this.#settings = settings;
    t.after(() => this.kill());
  }

  log(): string {
    return readFileSync(this.#logFile, "utf8");
  }

  /** Runs a command with the registry's settings, as its administrator. */
  tryCommand(args: readonly string[], more: Settings = {}): Promise<CommandResult> {
    const login = this.origin !== "" && { SAMPAN_URL: this.origin, SAMPAN_PASSWORD: password };
    const environment = {
      ...this.#settings,
      SAMPAN_DATA: this.data,
      SAMPAN_ADMIN_PASSWORD: password,
      ...login,
      ...more,
    };
    return tryRun(process.execPath, [launcher(), ...args], { environment });
  }

  async command(args: readonly string[], more: Settings = {}): Promise<string> {
    const { code, stdout, stderr } = await this.tryCommand(args, more);
    equal(code, 0, `sampan ${args.join(" ")}: ${stdout}${stderr}`);
    return stdout;
  }

  async pushBlob(body: Buffer): Promise<void> {
    const path = `/v2/library/app/blobs/uploads/?digest=${digestOf(body)}`;
    await this.send({ method: "POST", path, body });
  }

  /** Throws unless the registry itself serves these bytes. */
  async expectBlob(bytes: Buffer): Promise<void> {
    const { body } = await this.send({ method: "GET", path: blobPath(bytes) });
    equal(digestOf(body), digestOf(bytes));
  }
}

export function blobPath(bytes: Buffer): string {
  return `/v2/library/app/blobs/${digestOf(bytes)}`;
}

export async function startInstallation(t: TestContext, settings: Settings): Promise<Installation> {
  const installation = new Installation(t, settings);
  await installation.restart();
  return installation;
}
