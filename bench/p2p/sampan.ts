// Sampan: `sampan up` at the origin, whose supernode reads the registry's blobs directly, and an
// agent on every node. Real agents are long-lived, so each is warmed up with other blobs first.

import { join } from "node:path";
import { type Build, ownBuild } from "../contenders/sampan.ts";
import { pull, readyToPull, startOrigin, untilAnswers } from "./origin.ts";
import type { Ready, Scene, Stage, Way } from "./way.ts";

/** The agent's default mirror address. */
export const mirror = "127.0.0.1:4001";
const supernodePort = 8002;

export const sampan: Way = {
  name: "sampan",
  missing: () => null,
  async prepare(scene: Scene): Promise<Ready> {
    const { star, warmUps } = scene;
    await startAgents(scene, await startOrigin(scene), ownBuild);
    for (const { hash } of warmUps) {
      const pulls = star.nodes.map((node) =>
        pull(scene, { node, address: mirror, hash, file: null }),
      );
      await Promise.all(pulls);
    }
    return readyToPull(scene, mirror);
  },
};

/** Starts an agent on every node, and returns their process IDs once all are ready. */
export async function startAgents(stage: Stage, registry: string, build: Build): Promise<number[]> {
  const { star, directory } = stage;
  const token = await joinToken(stage, registry, build);
  const supernode = `${star.origin.address}:${supernodePort}`;
  const command = [process.execPath, build.program, "agent", "join", supernode, "--token", token];
  const pids = star.nodes.map((node, index) => {
    const name = `agent-${index}`;
    const settings = { SAMPAN_DATA: join(directory, name), SAMPAN_PLAIN_HTTP: registry };
    return stage.start(node, name, command, settings);
  });
  for (const node of star.nodes) await untilAnswers(node, `http://${mirror}/v2/`);
  return pids;
}

async function joinToken(
  { star, directory }: Stage,
  registry: string,
  build: Build,
): Promise<string> {
  const settings = { SAMPAN_DATA: join(directory, "origin"), SAMPAN_LISTEN: registry };
  const args = [build.program, "supernode", "token", "--json"];
  const output = await star.origin
    .launch(process.execPath, args, { environment: settings })
    .succeeded();
  return JSON.parse(output).token;
}
