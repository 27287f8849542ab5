// Runs nginx in front of the registry with the exact configuration from the TLS guide.

import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startDaemon } from "../../harness/command.ts";
import { isListening } from "../../harness/probes.ts";
import type { Need } from "../client.ts";
import type { Issued } from "./authority.ts";

export const nginxNeeds: readonly Need[] = [
  { command: "nginx", packages: ["nginx-light", "nginx"] },
];

export interface Nginx {
  stop(): Promise<void>;
  /** Returns the end of the error log. */
  logTail(): Promise<string>;
}

/** The port and the certificate paths of the guide's configuration. */
const port = 443;
const certificate = "/etc/ssl/registry.example.com.pem";
const key = "/etc/ssl/registry.example.com.key";

/** Requires the suite's own namespaces, because it listens on port 443 and writes to /etc. */
export async function startNginx(folder: string, guide: string, issued: Issued): Promise<Nginx> {
  await mkdir("/etc/ssl", { recursive: true });
  await copyFile(issued.certificate, certificate);
  await copyFile(issued.key, key);
  return await runNginx(folder, await guideConfiguration(guide), `127.0.0.1:${port}`);
}

/** `servers` goes into the `http` block. Resolves when nginx listens on `address`. */
export async function runNginx(folder: string, servers: string, address: string): Promise<Nginx> {
  const args = await writeNginxConfiguration(folder, servers);
  const logFile = join(folder, "nginx.log");
  const daemon = startDaemon("nginx", args, { logFile });
  await daemon.ready(() => isListening(address));
  return { stop: daemon.stop, logTail: async () => daemon.output().slice(-2000) };
}

/** Returns the arguments that start nginx with `servers` in its `http` block. */
export async function writeNginxConfiguration(folder: string, servers: string): Promise<string[]> {
  const configuration = join(folder, "nginx.conf");
  await writeFile(join(folder, "servers.conf"), servers);
  await writeFile(configuration, around(folder));
  return ["-c", configuration, "-p", folder];
}

/** Extracts the guide's only nginx code block. */
async function guideConfiguration(guide: string): Promise<string> {
  const text = await readFile(guide, "utf8");
  const blocks = [...text.matchAll(/^```nginx\n(.*?)^```$/gms)].map((match) => match[1] ?? "");
  const [block] = blocks;
  if (block === undefined || blocks.length > 1) {
    throw new Error(`${guide} shows ${blocks.length} configurations of nginx, not one`);
  }
  for (const path of [certificate, key]) {
    if (!block.includes(` ${path};`)) throw new Error(`${guide} does not name ${path}`);
  }
  return block;
}

/** Returns a minimal nginx.conf that includes servers.conf and writes only to `folder`. */
function around(folder: string): string {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  return `daemon off;
worker_processes auto;
pid ${join(folder, "nginx.pid")};
error_log stderr warn;
events {
    worker_connections 768;
}
http {
    access_log off;
${temporary.map((name) => `    ${name}_temp_path ${join(folder, `nginx-${name}`)};`).join("\n")}
    include ${join(folder, "servers.conf")};
}
`;
}
