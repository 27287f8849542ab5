// Starts the servers of an installed package and sends an image through them.

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { inspect } from "node:util";
import { freeAddress } from "@sampan/env/testing/ports";
import { randomImage, seededRandom } from "@sampan/oci/testing";
import { run } from "../../harness/command.ts";
import { startSampan } from "../registry/registry-under-test.ts";
import type { Installation } from "./installing.ts";
import { createShell, finish, type Running, type Shell, start } from "./program.ts";

export const password = "correct-horse-battery";
const image = randomImage(seededRandom(1), { layers: 2, layerBytes: 200_000 });
export const repository = "library/app";

/** Returns all that `sampan up` printed. */
export async function checkPushAndPull(
  installed: Installation,
  environment: Shell["environment"] = {},
): Promise<string> {
  // Under npm, a clone would suggest npx.
  const settings = { npm_command: "exec", SAMPAN_ADMIN_PASSWORD: password, ...environment };
  const shell = await createShell(installed, settings);
  const host = await freeAddress();
  const ports = ["--admin-listen", "off", "--supernode-listen", await freeAddress()];
  const server = start(shell, ["up", "--listen", host, ...ports]);
  try {
    await server.ready(`http://${host}/readyz`);
    await push(host, password);
    await pull(host);
    await openPortal(host);
  } catch (error) {
    // The message of a failed fetch names neither the cause nor the state of the server.
    throw new Error(`${inspect(error)}\nthe server printed:\n${server.output()}`);
  } finally {
    await server.stop();
  }
  const output = server.output();
  equal(await server.ended, 0, output);
  ok(output.includes(`\n  ${installed.calledAs} project create team-a\n`), output);
  doesNotMatch(output, /npx/);
  ok(existsSync(join(shell.home, ".local", "share", "sampan", "FORMAT")), "no data in the home");
  return output;
}

export async function openPortal(host: string): Promise<void> {
  const page = await (await fetch(`http://${host}/`)).text();
  const script = /<script [^>]*src="(\/assets\/[^"]+)"/.exec(page)?.[1];
  ok(script !== undefined, page);
  const response = await fetch(`http://${host}${script}`);
  equal(response.status, 200);
  ok((await response.text()).length > 0);
}

/** The registry runs from the clone, because this installation must stay without an addon. */
export async function checkWithoutAddon(installed: Installation): Promise<void> {
  const { home } = await createShell(installed);
  const registry = await startSampan(home);
  const servers: Pick<Running, "stop">[] = [registry];
  const shell = await createShell(installed);
  const serve = async (args: readonly string[]) => {
    const admin = await freeAddress();
    const server = start(shell, [...args, "--admin-listen", admin, "--plain-http", registry.host]);
    servers.unshift(server);
    await server.ready(`http://${admin}/readyz`);
  };
  try {
    await push(registry.host, registry.password);
    const login = { SAMPAN_URL: `http://${registry.host}`, SAMPAN_PASSWORD: registry.password };
    match(await finish(await createShell(installed, login), ["project", "list"]), /library/);

    const supernode = await freeAddress();
    const addresses = ["--supernode-listen", supernode, "--supernode-address", supernode];
    await serve(["serve", "supernode", ...addresses, "--sources", registry.host]);
    const [program, ...joinArgs] = (await finish(shell, ["supernode", "token"])).trim().split(" ");
    equal(program, installed.calledAs);
    const mirror = await freeAddress();
    await serve([...joinArgs, "--listen", mirror, "--pieces-listen", await freeAddress()]);
    await pull(mirror, `?ns=${registry.host}`);

    const dfget = { ...shell, program: join(dirname(shell.program), "dfget") };
    const url = `http://${registry.host}/api/v2.0/ping`;
    match(await finish(dfget, [url, "--agent", mirror]), /through the agent/);
    equal(readFileSync(join(shell.home, "ping"), "utf8"), "Pong");
  } finally {
    for (const server of servers) await server.stop();
  }
  equal(await run("find", [installed.prefix, shell.home, "-name", "sampan_rocksdb.node"]), "");
}

export async function push(host: string, secret: string, pushed = image): Promise<void> {
  const send = async (method: string, path: string, mediaType: string, body: Uint8Array) => {
    const headers = {
      authorization: `Basic ${btoa(`admin:${secret}`)}`,
      "content-type": mediaType,
    };
    const response = await fetch(`http://${host}/v2/${repository}/${path}`, {
      method,
      headers,
      body,
    });
    equal(response.status, 201, `${method} ${path}: ${await response.text()}`);
  };
  for (const { digest, bytes } of [...pushed.layers, pushed.config]) {
    await send("POST", `blobs/uploads/?digest=${digest}`, "application/octet-stream", bytes);
  }
  await send("PUT", "manifests/v1", pushed.manifest.mediaType, pushed.manifest.bytes);
}

async function pull(host: string, query = ""): Promise<void> {
  const blobs = [image.config, ...image.layers].map(
    (blob) => [`blobs/${blob.digest}`, blob] as const,
  );
  for (const [path, { mediaType, bytes }] of [
    ["manifests/v1", image.manifest] as const,
    ...blobs,
  ]) {
    const response = await getAnonymously(
      `http://${host}/v2/${repository}/${path}${query}`,
      mediaType,
    );
    const body = Buffer.from(await response.arrayBuffer());
    equal(response.status, 200, `GET ${path}: ${body.subarray(0, 300)}`);
    deepEqual(body, Buffer.from(bytes));
  }
}

/** Fetches an anonymous token if the server asks for one. */
async function getAnonymously(url: string, accept: string): Promise<Response> {
  const first = await fetch(url, { headers: { accept } });
  if (first.status !== 401) return first;
  const challenge = first.headers.get("www-authenticate") ?? "";
  const { realm = "", ...query } = Object.fromEntries(
    [...challenge.matchAll(/(\w+)="([^"]*)"/g)].map(([, key, value]) => [key, value]),
  );
  const tokenUrl = new URL(realm);
  for (const [key, value] of Object.entries(query)) tokenUrl.searchParams.set(key, String(value));
  const { token } = (await (await fetch(tokenUrl)).json()) as { token: string };
  return await fetch(url, { headers: { accept, authorization: `Bearer ${token}` } });
}
