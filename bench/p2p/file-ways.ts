// Two ways to distribute a file from a web server: `sampan get` through each node's agent, and curl.
// The supernode runs on the server's host, so that host's link carries all that leaves the source.

import { closeSync, openSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { sampanProgram } from "../contenders/sampan.ts";
import { direct } from "./direct.ts";
import { joinToken } from "./local-nodes.ts";
import { untilAnswers } from "./origin.ts";
import type { Host } from "./star.ts";
import { type Blob, finished, type Scene, type Way } from "./way.ts";

const serverPort = 8080;
const supernodePort = 8002;
/** Each host has its own network namespace, so these addresses are free on all of them. */
const mirror = "127.0.0.1:4001";
const admin = "127.0.0.1:4002";

export function throughSwarm(name: string, peerCompression: boolean): Way {
  return {
    name,
    missing: direct.missing,
    async prepare(scene) {
      const { star, directory, blob, warmUps } = scene;
      await startFileServer(scene);
      const supernode = `${star.origin.address}:${supernodePort}`;
      const shared = {
        SAMPAN_PEER_COMPRESSION: String(peerCompression),
        SAMPAN_ADMIN_LISTEN: admin,
      };
      const start = async (host: Host, node: string, args: readonly string[], settings: object) => {
        const log = openSync(
          join(process.env["SAMPAN_BENCH_LOGS"] ?? directory, `${node}.log`),
          "w",
        );
        const env = { ...process.env, ...shared, ...settings, SAMPAN_DATA: join(directory, node) };
        host.spawn(process.execPath, [sampanProgram, ...args], {
          env,
          stdio: ["ignore", log, log],
        });
        closeSync(log);
        await untilAnswers(host, `http://${admin}/readyz`);
      };
      await start(star.origin, "supernode", ["serve", "supernode"], {
        SAMPAN_SUPERNODE_LISTEN: supernode,
        SAMPAN_SUPERNODE_ADDRESS: supernode,
      });
      const joining = [
        "agent",
        "join",
        supernode,
        "--token",
        joinToken(join(directory, "supernode")),
      ];
      await Promise.all(
        star.nodes.map((node, index) =>
          start(node, `agent-${index}`, joining, { SAMPAN_LISTEN: mirror }),
        ),
      );
      const get = async (node: Host, wanted: Blob): Promise<string> => {
        const output = outputOf(scene, node, wanted);
        const args = ["get", urlOf(scene, wanted), "--output", output];
        const route = ["--agent", mirror, "--disable-back-to-source"];
        await finished(node.spawn(process.execPath, [sampanProgram, ...args, ...route], {}));
        return output;
      };
      for (const warmUp of warmUps) await Promise.all(star.nodes.map((node) => get(node, warmUp)));
      return { fetch: (node) => get(node, blob) };
    },
  };
}

export const directDownload: Way = {
  name: "curl",
  missing: direct.missing,
  async prepare(scene) {
    await startFileServer(scene);
    return {
      async fetch(node) {
        const output = outputOf(scene, node, scene.blob);
        const args = ["-sS", "--fail", "--output", output, urlOf(scene, scene.blob)];
        await finished(node.spawn("curl", args, {}));
        return output;
      },
    };
  },
};

async function startFileServer({ star: { origin }, blob, warmUps }: Scene): Promise<void> {
  const program = fileURLToPath(new URL("file-server.js", import.meta.url));
  const files = [blob, ...warmUps].map(({ file }) => file);
  origin.spawn(process.execPath, [program, origin.address, String(serverPort), ...files], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  await untilAnswers(origin, `http://${origin.address}:${serverPort}/`);
}

function urlOf({ star }: Scene, { file }: Blob): string {
  return `http://${star.origin.address}:${serverPort}/${basename(file)}`;
}

function outputOf({ directory }: Scene, node: Host, { file }: Blob): string {
  return join(directory, `${basename(file)}-at-${node.address}`);
}
