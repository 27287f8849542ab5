// The registry that the clients use: a new Sampan with a temporary data directory, by default on a
// free port with plain HTTP, or an external registry that the command line names.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { cheapHashes } from "../../harness/cheap-hashes.ts";
import { type Daemon, run, startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { root } from "../../harness/root.ts";
import { waitFor } from "../../harness/wait.ts";

export interface RegistryUnderTest {
  /** The host as in image references, such as `127.0.0.1:PORT` or `registry.example.com`. */
  readonly host: string;
  /** The PEM file of the CA that issued its certificate, or null for plain HTTP. */
  readonly authority: string | null;
  readonly username: string;
  readonly password: string;
  /** A project that allows anonymous pulls. Only admin may push. */
  readonly publicProject: string;
  /** A project that only admin may use, or null if an external registry has none. */
  readonly privateProject: string | null;
  /** The `NAME:PASSWORD` of an account that may only pull, if there is one. */
  readonly reader?: string;
}

export interface OwnRegistry extends RegistryUnderTest {
  stop(): Promise<void>;
  /** Returns the end of the log. */
  logTail(): string;
}

const password = "correct-horse-battery";
const privateProject = "team-a";

export const administrator = { username: "admin", password } as const;

/** Lets webhooks reach a target that a check runs on this machine. */
export const loopbackWebhooks = { SAMPAN_WEBHOOK_ALLOW: "127.0.0.1/32" } as const;

/** The address and extra settings of a Sampan. */
export interface Endpoint {
  readonly listen: string;
  /** The host that clients and `sampan` commands connect to. */
  readonly host: string;
  /** The PEM file of the CA that issued its certificate, or null for plain HTTP. */
  readonly authority: string | null;
  readonly environment: Readonly<Record<string, string>>;
}

export async function startSampan(folder: string, given?: Endpoint): Promise<OwnRegistry> {
  const endpoint = given ?? (await freeEndpoint());
  const { host, authority } = endpoint;
  const daemon = await startSampanDaemon(folder, endpoint);
  const logTail = () => logTailOf(daemon);
  try {
    await run(process.execPath, [sampanProgram(), "project", "create", privateProject], {
      environment: {
        SAMPAN_URL: urlOf(endpoint),
        SAMPAN_PASSWORD: password,
        ...(authority === null ? {} : { NODE_EXTRA_CA_CERTS: authority }),
      },
    });
  } catch (error) {
    await daemon.stop();
    throw new Error(`Sampan did not create a project:\n${logTail()}`, { cause: error });
  }
  const access = { ...administrator, publicProject: "library", privateProject };
  return { host, authority, ...access, stop: () => daemon.stop(), logTail };
}

/** Runs `sampan up` on the data in `folder`, which may exist already, and waits until it is ready. */
export async function startSampanDaemon(folder: string, endpoint: Endpoint): Promise<Daemon> {
  const daemon = startDaemon(process.execPath, [cheapHashes, sampanProgram(), "up"], {
    environment: {
      SAMPAN_DATA: join(folder, "data"),
      SAMPAN_LISTEN: endpoint.listen,
      SAMPAN_ADMIN_LISTEN: "off",
      SAMPAN_ADVISORY_FEED: "off",
      SAMPAN_SUPERNODE_LISTEN: "off",
      SAMPAN_ADMIN_PASSWORD: password,
      ...endpoint.environment,
    },
    logFile: join(folder, "sampan.log"),
  });
  await daemon.ready(() => returns200(`${urlOf(endpoint)}/readyz`, endpoint.authority));
  return daemon;
}

export function logTailOf(daemon: Daemon): string {
  return daemon.output().slice(-2000);
}

function urlOf({ host, authority }: Endpoint): string {
  return `${authority === null ? "http" : "https"}://${host}`;
}

/**
 * Creates two robots over plain HTTP: one that may pull, push and delete, and one that may only
 * pull.
 */
export async function makeRobots({
  host,
  password: secret,
}: RegistryUnderTest): Promise<Pick<RegistryUnderTest, "username" | "password" | "reader">> {
  const environment = { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: secret };
  const make = async (name: string, actions: string) => {
    const rights = ["--project", "*", "--allow", `repository:${actions}`];
    const args = [sampanProgram(), "robot", "create", name, ...rights, "--json"];
    const robot = JSON.parse(await run(process.execPath, args, { environment }));
    return { username: String(robot.name), password: String(robot.secret) };
  };
  const reader = await make("reader", "pull");
  return {
    ...(await make("ci", "pull,push,delete")),
    reader: `${reader.username}:${reader.password}`,
  };
}

export async function freeEndpoint(): Promise<Endpoint> {
  const host = await freeAddress();
  return { listen: host, host, authority: null, environment: {} };
}

/** Waits until the URL returns 200. Throws on a timeout or if `alive` returns false. */
export async function ready(
  url: string,
  authority: string | null,
  alive: () => boolean,
): Promise<void> {
  await waitFor(url, () => {
    if (!alive()) throw new Error(`${url} is not ready`);
    return returns200(url, authority);
  });
}

export function sampanProgram(): string {
  const folder = join(root, "packages", "cli");
  const { bin } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return join(folder, bin.sampan);
}
