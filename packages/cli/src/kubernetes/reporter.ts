// Runs `sampan kubernetes report`: connects the pods of this cluster to a registry's inventory.

import { readFile, rm, writeFile } from "node:fs/promises";
import { errorMessage, IoError } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { findCredentials } from "../admin/client/credentials.ts";
import { createServerClient, type ServerClient, serverUrl } from "../admin/client/server-client.ts";
import { CommandFailure } from "../failure.ts";
import type { Terminal } from "../terminal.ts";
import { bodyOf, type PodApi, withPodApi } from "./pod-api.ts";
import { PodWatch } from "./pod-watch.ts";
import { type Inventory, ReportSender } from "./report-sender.ts";

export interface ReportOptions {
  readonly url?: string;
  readonly serverCertificate?: string;
  readonly ready?: string;
}

export async function runReporter(terminal: Terminal, options: ReportOptions): Promise<void> {
  const url = serverUrl(terminal, options.url);
  const inventory = await openInventory(url, () => logIn(terminal, url, options));
  const env = createNodeEnv({
    service: "reporter",
    log: {
      level: "info",
      format: terminal.logIsRead ? "pretty" : "json",
      ...(terminal.logStream && { stream: terminal.logStream }),
    },
  });
  const setReady = async (isReady: boolean): Promise<void> => {
    if (options.ready === undefined) return;
    await (isReady ? writeFile(options.ready, "") : rm(options.ready, { force: true }));
  };
  const onCurrent = (isCurrent: boolean): Promise<void> => {
    if (isCurrent) env.log.info("reporting the running images", { url });
    return setReady(isCurrent);
  };
  await withPodApi(terminal, async (api) => {
    // The file outlives a container that has crashed.
    await setReady(false);
    const clusterId = await api.retry(() => readClusterId(api));
    const pods = new PodWatch(env, api);
    const sender = new ReportSender(env, { pods, inventory, onCurrent }, clusterId);
    const ended = new AbortController();
    const signal = AbortSignal.any([api.signal, ended.signal]);
    await Promise.all([pods.run(signal), sender.run(signal)]).finally(() => ended.abort());
  }).catch((error: unknown) => {
    throw new CommandFailure(`cannot report the running images: ${errorMessage(error)}`);
  });
}

/** A cluster has no ID of its own, but this namespace lasts as long as it does. */
async function readClusterId(api: PodApi): Promise<string> {
  const response = await api.send("/api/v1/namespaces/kube-system");
  return bodyOf<{ metadata: { uid: string } }>(response, "get the namespace kube-system").metadata
    .uid;
}

async function logIn(
  terminal: Terminal,
  url: string,
  { serverCertificate: path }: ReportOptions,
): Promise<ServerClient> {
  const credentials = await findCredentials(terminal, new URL(url).host, {});
  if (credentials === null) {
    throw new CommandFailure("no login: set SAMPAN_USER and SAMPAN_PASSWORD_FILE", 2);
  }
  if (path === undefined) return createServerClient(url, credentials);
  if (!url.startsWith("https:")) {
    throw new CommandFailure(`--server-certificate has no effect on ${url}`, 2);
  }
  const serverCertificate = await readFile(path, "utf8").catch((error: unknown) => {
    throw new CommandFailure(`cannot read --server-certificate: ${errorMessage(error)}`);
  });
  return createServerClient(url, credentials, undefined, { serverCertificate });
}

/** After a failure it connects again, which reads a changed password or certificate. */
async function openInventory(
  url: string,
  connect: () => Promise<ServerClient>,
): Promise<Inventory> {
  let server: ServerClient | null = await connect();
  async function call<Body>(
    request: (server: ServerClient) => Promise<{ body: Body }>,
    list: keyof Body,
  ): Promise<Body> {
    try {
      server ??= await connect();
      const { body } = await request(server);
      if (Array.isArray(body?.[list])) return body;
      throw new IoError("protocol", `${url} did not respond like a Sampan registry`);
    } catch (error) {
      server = null;
      throw error;
    }
  }
  return {
    async states() {
      const states = new Map<string, string>();
      let after: string | undefined;
      do {
        const query = { after };
        const page = await call((to) => to.demand("GET /running/reports", { query }), "nodes");
        for (const { node, state } of page.nodes) states.set(node, state);
        after = page.next ?? undefined;
      } while (after !== undefined);
      return states;
    },
    report: (reports) =>
      call((to) => to.demand("POST /running/reports", { body: { reports } }), "resend"),
  };
}
