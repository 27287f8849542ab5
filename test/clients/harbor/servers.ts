// Connects to the running Harbor, and starts the Sampans that the checks use beside it.

import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import type { Api } from "@sampan/state";
import { main } from "sampan";
import { createRecordingTerminal, sampan } from "../../compatibility/terminal.ts";
import type { Workspace } from "../client.ts";
import { administrator, loopbackWebhooks } from "../registry/registry-under-test.ts";
import { createManagementClient, type ManagementClient } from "../replication/management-client.ts";
import {
  basic,
  createRegistryClient,
  expectOk,
  type Login,
  type RegistryClient,
} from "../replication/registry-client.ts";
import { type Site as Process, startSite } from "../replication/sites.ts";

export interface Site extends Workspace {
  readonly harbor: Harbor;
}

/** A Harbor or a Sampan, with clients that act as its administrator. */
export interface Server {
  readonly name: string;
  readonly url: string;
  readonly host: string;
  readonly login: Login;
  readonly registry: RegistryClient;
  readonly api: ManagementClient;
}

export interface Harbor extends Server {
  readonly database: string | undefined;
  readonly secretKeyFile: string | undefined;
}

export type Sampan = Server & Process;

/** Short, because a token from before a project's creation has no access to it. */
const tokenReuseMs = 5_000;

/** The clients use a session and bearer tokens, because Harbor is slow to check a password. */
export async function connectHarbor(url: string, password: string): Promise<Harbor> {
  const login = { username: "admin", password };
  const session = await openSession(url, login);
  const tokens = new Map<string, { token: string; endMs: number }>();
  const registry = createRegistryClient(url, async (path) => {
    if (!path.startsWith("/v2/")) return session;
    const repository = /^\/v2\/(.+)\/(?:blobs|manifests|referrers|tags)\//.exec(path)?.[1];
    if (repository === undefined) return basic(login);
    let cached = tokens.get(repository);
    if (cached === undefined || cached.endMs < Date.now()) {
      const query = `service=harbor-registry&scope=repository:${repository}:pull,push,delete`;
      const response = await expectOk(fetch(`${url}/service/token?${query}`, { headers: session }));
      const { token } = (await response.json()) as { token: string };
      cached = { token, endMs: Date.now() + tokenReuseMs };
      tokens.set(repository, cached);
    }
    return { authorization: `Bearer ${cached.token}` };
  });
  return {
    name: "Harbor",
    url,
    host: new URL(url).host,
    login,
    registry,
    api: createManagementClient(registry),
    database: process.env["HARBOR_DATABASE"] || undefined,
    secretKeyFile: process.env["HARBOR_SECRET_KEY_FILE"] || undefined,
  };
}

/** Signs in as the portal does, and returns the headers of the session. */
async function openSession(url: string, { username, password }: Login) {
  const cookie = (response: Response, name: string) =>
    response.headers
      .getSetCookie()
      .findLast((line) => line.startsWith(`${name}=`))
      ?.split(";")[0];
  const form = await fetch(`${url}/c/login`);
  const headers = {
    cookie: cookie(form, "_gorilla_csrf") ?? "",
    origin: url,
    "x-harbor-csrf-token": form.headers.get("x-harbor-csrf-token") ?? "",
  };
  const body = new URLSearchParams({ principal: username, password });
  const signedIn = await expectOk(fetch(`${url}/c/login`, { method: "POST", headers, body }));
  return { ...headers, cookie: `${headers.cookie}; ${cookie(signedIn, "sid")}` };
}

/** Starts an empty Sampan. `settings` are environment variables. */
export async function startSampan(
  workspace: Workspace,
  name = "sampan",
  settings: Readonly<Record<string, string>> = {},
): Promise<Sampan> {
  const started = await startSite(workspace, name, { ...loopbackWebhooks, ...settings });
  return { ...started, url: `http://${started.host}`, login: administrator };
}

/** Runs an empty `sampan up` in this process, so that a file's tests share loaded and optimized code. */
export async function startSampanInProcess({
  folder,
  atEnd,
}: Workspace): Promise<Server & Pick<Process, "sampan">> {
  const host = await freeAddress();
  const terminal = createRecordingTerminal({
    ...loopbackWebhooks,
    SAMPAN_DATA: join(folder, "sampan"),
    SAMPAN_LISTEN: host,
    SAMPAN_ADMIN_LISTEN: "off",
    SAMPAN_ADVISORY_FEED: "off",
    SAMPAN_SUPERNODE_LISTEN: "off",
    SAMPAN_ADMIN_PASSWORD: administrator.password,
    SAMPAN_DRAIN_TIMEOUT: "0s",
  });
  const stopping = new AbortController();
  await new Promise<void>((resolve, reject) => {
    const out = (text: string) => void (text.includes("Stop with Ctrl-C") && resolve());
    const ended = main(["up"], { ...terminal, out, stopSignal: () => stopping.signal });
    ended.then(() => reject(new Error(`Sampan ended: ${terminal.stderr.join("")}`)), reject);
    atEnd(async () => {
      stopping.abort();
      await ended;
    });
  });
  const url = `http://${host}`;
  const registry = createRegistryClient(url, administrator);
  return {
    name: "sampan",
    url,
    host,
    login: administrator,
    registry,
    api: createManagementClient(registry),
    sampan: (...args) => sampan(args, { SAMPAN_URL: url, SAMPAN_PASSWORD: administrator.password }),
  };
}

/** Returns the server's API as `@sampan/state` calls it. No status throws. */
export function apiOf({ url, registry }: Server): Api {
  return {
    url,
    async send(method, path, body) {
      const parts =
        body === undefined ? {} : { contentType: "application/json", body: JSON.stringify(body) };
      const response = await registry.request(method, `/api/v2.0${path}`, parts);
      const { status, headers } = response;
      const text = await response.text();
      const isJson = text !== "" && headers.get("content-type")?.includes("json");
      return { status, headers, text, body: isJson ? JSON.parse(text) : null };
    },
  };
}

/** Returns a name that no earlier run has left in Harbor. */
export function uniqueName(stem: string): string {
  return `${stem}${Date.now().toString(36)}`;
}
