// Distributes a file from a web server with dfget, through each node's agent. The
// supernode runs on the server's host, so that host's link carries all that leaves the source.

import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { sampanProgram } from "../contenders/sampan.ts";
import { direct } from "./direct.ts";
import { joinToken } from "./local-nodes.ts";
import { untilAnswers } from "./origin.ts";
import type { Host } from "./star.ts";
import type { Blob, Scene, Way } from "./way.ts";

const serverPort = 8080;
const supernodePort = 8002;
/** Each host has its own network namespace, so these addresses are free on all of them. */
export const mirror = "127.0.0.1:4001";
const admin = "127.0.0.1:4002";

/** A P2P system with a daemon on each node and a dfget. */
export interface FileSharing extends Pick<Way, "name" | "missing"> {
  start(scene: Scene): Promise<Daemons>;
}

export interface Daemons {
  /** The processes on the source's host, apart from the web server. */
  readonly originPids: readonly number[];
  readonly nodePids: readonly number[];
  /** Downloads the file and returns the path of the output. */
  dfget(node: Host, blob: Blob, flags?: readonly string[]): Promise<string>;
}

export interface SampanFilesOptions {
  readonly program?: string;
  readonly settings?: Readonly<Record<string, string>>;
  readonly dfgetFlags?: readonly string[];
}

/** Makes dfget fail instead of reading from the source. */
export const swarmOnly = ["--agent", mirror, "--disable-back-to-source"];

export function sampanFiles(name: string, options: SampanFilesOptions = {}): FileSharing {
  const { program = sampanProgram, dfgetFlags = [] } = options;
  return {
    name,
    missing: direct.missing,
    async start(scene) {
      const { star, directory } = scene;
      const supernode = `${star.origin.address}:${supernodePort}`;
      const start = async (host: Host, node: string, args: readonly string[], settings: object) => {
        const pid = scene.start(host, node, [process.execPath, program, ...args], {
          SAMPAN_ADMIN_LISTEN: admin,
          SAMPAN_DATA: join(directory, node),
          SAMPAN_PLAIN_HTTP: `${star.origin.address}:${serverPort}`,
          ...options.settings,
          ...settings,
        });
        await untilAnswers(host, `http://${admin}/readyz`);
        return pid;
      };
      const supernodePid = await start(star.origin, "supernode", ["serve", "supernode"], {
        SAMPAN_SUPERNODE_LISTEN: supernode,
        SAMPAN_SUPERNODE_ADDRESS: supernode,
      });
      const token = joinToken(join(directory, "supernode"), program);
      const joining = ["agent", "join", supernode, "--token", token];
      const agents = star.nodes.map((node, index) =>
        start(node, `agent-${index}`, joining, { SAMPAN_LISTEN: mirror }),
      );
      return {
        originPids: [supernodePid],
        nodePids: await Promise.all(agents),
        async dfget(node, blob, flags = []) {
          const output = outputOf(scene, node, blob);
          const dfget = join(dirname(program), "dfget.cjs");
          const args = [dfget, urlOf(scene, blob), "--output", output, ...dfgetFlags, ...flags];
          await node.launch(process.execPath, args).succeeded();
          return output;
        },
      };
    },
  };
}

/** Starts the web server and the daemons, and downloads the warm-up files on every node. */
export async function startSharing(sharing: FileSharing, scene: Scene): Promise<Daemons> {
  await startFileServer(scene);
  const daemons = await sharing.start(scene);
  for (const warmUp of scene.warmUps) {
    await Promise.all(scene.star.nodes.map((node) => daemons.dfget(node, warmUp)));
  }
  return daemons;
}

export function withDfget(sharing: FileSharing): Way {
  return {
    ...sharing,
    async prepare(scene) {
      const daemons = await startSharing(sharing, scene);
      return { fetch: (node) => daemons.dfget(node, scene.blob) };
    },
  };
}

async function startFileServer({ star: { origin }, blob, warmUps, start }: Scene): Promise<void> {
  const program = fileURLToPath(new URL("file-server.js", import.meta.url));
  const args = [origin.address, String(serverPort), JSON.stringify([blob, ...warmUps])];
  start(origin, "file-server", [process.execPath, program, ...args]);
  await untilAnswers(origin, `http://${origin.address}:${serverPort}/`);
}

export function urlOf({ star }: Scene, { file }: Blob): string {
  return `http://${star.origin.address}:${serverPort}/${basename(file)}`;
}

export function outputOf({ directory }: Scene, node: Host, { file }: Blob): string {
  return join(directory, `${basename(file)}-at-${node.address}`);
}
