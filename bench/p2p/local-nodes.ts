// Starts a registry with its supernode, and agents, on free local ports, for benchmarks that need
// no rate-limited links.

import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { runSync } from "#harness/command";
import { waitFor } from "#harness/wait";
import { adminPassword, createSampan, sampanProgram } from "../contenders/sampan.ts";
import { type Running, startServer } from "../harness/process.ts";
import { sha256 } from "./random-blob.ts";

export interface Cluster {
  /** `host:port` of the supernode. */
  readonly supernode: string;
  readonly token: string;
}

export interface LocalRegistry extends Cluster {
  readonly server: Running;
}

const repository = "library/bench";
export const authorization = `Basic ${Buffer.from(`admin:${adminPassword}`).toString("base64")}`;

export async function startRegistry(directory: string): Promise<LocalRegistry> {
  const supernode = await freeAddress();
  const contender = createSampan("password", { SAMPAN_SUPERNODE_LISTEN: supernode });
  const server = await contender.start(directory);
  const data = join(directory, contender.name, "data");
  try {
    // The registry is ready slightly before its supernode.
    await waitFor("the address of its supernode", async () => existsSync(join(data, "supernode")));
    return { server, supernode, token: joinToken(data) };
  } catch (error) {
    await server.stop();
    throw error;
  }
}

/** Starts a supernode without a registry, or restarts it. Its data is in `directory`/data. */
export async function startSupernode(
  directory: string,
  address: string,
  program = sampanProgram,
  settings: Readonly<Record<string, string>> = {},
): Promise<Running> {
  const admin = await freeAddress();
  mkdirSync(join(directory, "data"), { recursive: true });
  return await startServer({
    name: "supernode",
    file: process.execPath,
    args: [program, "serve", "supernode"],
    directory,
    env: {
      SAMPAN_DATA: join(directory, "data"),
      SAMPAN_SUPERNODE_LISTEN: address,
      SAMPAN_ADMIN_LISTEN: admin,
      ...settings,
      SAMPAN_LOG_LEVEL: "warn",
    },
    url: `http://${admin}`,
    readyPath: "/readyz",
  });
}

export function joinToken(data: string, program = sampanProgram): string {
  const args = [program, "supernode", "token", "--json"];
  return JSON.parse(runSync(process.execPath, args, { environment: { SAMPAN_DATA: data } })).token;
}

/** Joins the cluster or, if `cluster` is null, restarts with the data in `directory`. */
export async function startAgent(
  directory: string,
  cluster: Cluster | null,
  program = sampanProgram,
): Promise<Running> {
  mkdirSync(directory, { recursive: true });
  const listen = await freeAddress();
  const joining = cluster === null ? null : [cluster.supernode, "--token", cluster.token];
  return await startServer({
    name: "agent",
    file: process.execPath,
    directory,
    args: [program, ...(joining === null ? ["serve", "agent"] : ["agent", "join", ...joining])],
    env: {
      SAMPAN_DATA: join(directory, "data"),
      SAMPAN_LISTEN: listen,
      SAMPAN_PIECES_LISTEN: await freeAddress(),
      SAMPAN_ADMIN_LISTEN: await freeAddress(),
      SAMPAN_LOG_LEVEL: "warn",
    },
    url: `http://${listen}`,
    readyPath: "/v2/",
  });
}

/** Pushes a random blob and returns its path, which is valid on the registry and on agents. */
export async function pushBlob({ server }: LocalRegistry, bytes: number): Promise<string> {
  const content = randomBytes(bytes);
  const digest = `sha256:${sha256(content)}`;
  const url = `${server.url}/v2/${repository}/blobs/uploads/?digest=${digest}`;
  const headers = { authorization, "content-type": "application/octet-stream" };
  const response = await fetch(url, { method: "POST", headers, body: content });
  if (response.status !== 201) throw new Error(`cannot push a blob: status ${response.status}`);
  return `/v2/${repository}/blobs/${digest}?ns=${new URL(server.url).host}`;
}

export async function pullBlob({ url }: Running, path: string): Promise<void> {
  const response = await fetch(url + path, { headers: { authorization } });
  await response.arrayBuffer();
  if (response.status !== 200) throw new Error(`${url}${path}: ${response.status}`);
}
