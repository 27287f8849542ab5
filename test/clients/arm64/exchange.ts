// Runs a registry, an agent and a store on one machine, and then on another with the same data.

import { equal, match, ok } from "node:assert/strict";
import { mkdir, mkdtemp, readFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { randomImage, seededRandom, writeLayout } from "@sampan/oci/testing";
import { type Child, launch, run, tryRun } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { root } from "../../harness/root.ts";
import { password } from "../package/servers.ts";
import type { Machine } from "./emulator.ts";

const layerBytes = 6_000_000;
const layers = 2;
const startMsMax = 600_000;
const roles = [
  "registry",
  "supernode",
  "mirror",
  "admin",
  "pieces",
  "pd",
  "store",
  "status",
] as const;
type Addresses = Readonly<Record<(typeof roles)[number], string>>;

/** Each machine finds what those before it wrote, and adds its own. */
export async function checkServers(machines: readonly Machine[], parent: string): Promise<void> {
  const folder = await mkdtemp(join(parent, "servers-"));
  const entries: [string, string][] = [];
  for (const role of roles) entries.push([role, await freeAddress()]);
  const addresses = Object.fromEntries(entries) as Addresses;
  for (const [round, machine] of machines.entries()) {
    const session = createSession(machine, folder, addresses);
    try {
      await useRegistryAndAgent(session, round);
      await session.stop();
      await useStore(session, round);
      await session.stop();
    } finally {
      await session.kill();
    }
  }
}

/** The databases have SST files in each compression, checkpoints, and the WAL of a killed process. */
export async function checkDatabases(machines: readonly Machine[], parent: string): Promise<void> {
  const script = join(root, "packages/rocksdb/dist/testing/exchange-round.js");
  const data = await mkdtemp(join(parent, "databases-"));
  for (const [round, { name, node, environment }] of machines.entries()) {
    const [program, ...first] = node;
    const result = await tryRun(program, [...first, script, data, String(round)], { environment });
    match(result.stdout, /^\d+\.\d+\.\d+$/, `round ${round} on ${name} failed: ${result.stderr}`);
  }
}

type Session = ReturnType<typeof createSession>;

function createSession(machine: Machine, folder: string, addresses: Addresses) {
  const [program, ...first] = [...machine.node, machine.sampan];
  const isEmulated = machine.node.length > 1;
  const environment = {
    HOME: folder,
    SAMPAN_ADVISORY_FEED: "off",
    SAMPAN_ADMIN_PASSWORD: password,
    // The image must find its own addon.
    ...(isEmulated && { SAMPAN_ROCKSDB_ADDON: undefined }),
  };
  const servers: Child[] = [];
  return {
    folder,
    addresses,
    isEmulated,
    command: (...args: string[]) => run(program, [...first, ...args], { environment }),
    async serve(status: string, args: readonly string[]): Promise<Child> {
      const server = launch(program, [...first, ...args], { environment, onInterrupt: "SIGKILL" });
      servers.unshift(server);
      await server.ready(() => returns200(`http://${status}/readyz`), { timeoutMs: startMsMax });
      return server;
    },
    async stop(): Promise<void> {
      for (const server of servers) {
        await server.kill("SIGTERM");
        await server.succeeded();
      }
      servers.length = 0;
    },
    async kill(): Promise<void> {
      for (const server of servers) await server.kill();
    },
  };
}

async function useRegistryAndAgent(session: Session, round: number): Promise<void> {
  const { folder, serve, command } = session;
  const { registry, supernode, mirror, admin, pieces } = session.addresses;
  const data = ["--data", join(folder, "registry")];
  const ports = ["--listen", registry, "--admin-listen", "off", "--supernode-listen", supernode];
  const up = await serve(registry, ["up", ...data, ...ports]);
  const token = /join_\S+/.exec(await command("supernode", "token", ...data))?.[0] ?? "";
  const agent = await serve(admin, [
    ...["agent", "join", supernode, "--token", token, "--data", join(folder, "agent")],
    ...["--listen", mirror, "--admin-listen", admin, "--pieces-listen", pieces],
    ...["--default-registry", registry],
  ]);

  const imageOf = (seed: number) => randomImage(seededRandom(seed + 1), { layers, layerBytes });
  const insecure = ["--src-tls-verify=false", "--dest-tls-verify=false"];
  const copy = (...args: string[]) =>
    run("skopeo", ["--insecure-policy", "copy", ...insecure, ...args]);
  // skopeo verifies each blob against the manifest.
  const pull = async (host: string, version: number) => {
    const target = await mkdtemp(join(folder, "pulled-"));
    await copy(`docker://${host}/library/app:v${version}`, `dir:${target}`);
    ok((await readFile(join(target, "manifest.json"))).equals(imageOf(version).manifest.bytes));
  };
  const receivedBytes = async () => {
    const metrics = await (await fetch(`http://${admin}/metrics`)).text();
    const lines = metrics.matchAll(/^sampan_pieces_received_bytes_total\S* (\S+)$/gm);
    return [...lines].reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  };

  for (let earlier = 0; earlier < round; earlier++)
    for (const host of [registry, mirror]) await pull(host, earlier);
  equal(await receivedBytes(), 0, "the agent did not use the cache that the other machine wrote");

  const layout = join(folder, `image-${round}`);
  await mkdir(layout);
  await writeLayout(layout, { new: imageOf(round) });
  const target = `docker://${registry}/library/app:v${round}`;
  await copy(`--dest-creds=admin:${password}`, `oci:${layout}:new`, target);
  for (const host of [registry, mirror]) await pull(host, round);
  ok((await receivedBytes()) >= layers * layerBytes, "the agent did not pull through the swarm");

  if (!session.isEmulated) return;
  // A server would also work, more slowly, if an optional addon had failed to load.
  for (const [server, addon] of [
    [up, "sampan_sendfile.node"],
    [agent, "sampan_transfer.node"],
  ] as const) {
    const maps = await readFile(`/proc/${server.process.pid}/maps`, "utf8");
    ok(maps.includes(addon), `${addon} is not loaded`);
  }
}

async function useStore(
  { folder, addresses, serve, command }: Session,
  round: number,
): Promise<void> {
  const { pd, store, status } = addresses;
  const node = await serve(status, [
    ...["kv", "up", "--data", join(folder, "kv"), "--pd-listen", pd],
    ...["--store-listen", store, "--status-listen", status],
  ]);
  // `char` is unsigned on arm64 and signed on x86-64, so these keys would sort differently by it.
  const keys = ["6b80", "6b7f", "6bff"].slice(0, round + 1);
  const flags = ["--txn", "--hex", "--pd", pd];
  // Under emulation, a command can miss its deadline of a few seconds. Both can be repeated.
  const kv = async (...args: string[]) => {
    const attempt = async () => ({ output: await command("kv", ...args, ...flags) });
    const waiting = { timeoutMs: startMsMax, retryErrors: true };
    return (await node.waitFor(`kv ${args[0]}`, attempt, waiting)).output;
  };
  await kv("put", keys[round] ?? "", `ff0${round}`);
  const rows = (await kv("scan")).toLowerCase().match(/^6b\w+\s+\w+$/gm);
  const expected = keys.map((key, index) => `${key} ff0${index}`).sort();
  equal(rows?.map((row) => row.replace(/\s+/, " ")).join(), expected.join());
}
