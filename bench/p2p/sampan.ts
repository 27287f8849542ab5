// Sampan: `sampan up` at the origin, whose supernode reads the registry's blobs directly, and an
// agent on every node. Real agents are long-lived, so each is warmed up with other blobs first.

import { join } from "node:path";
import { sampanProgram } from "../contenders/sampan.ts";
import { pull, readyToPull, startOrigin, untilAnswers } from "./origin.ts";
import type { Ready, Scene, Way } from "./way.ts";

const mirror = "127.0.0.1:4001";
const supernodePort = 8002;

export const sampan: Way = {
  name: "sampan",
  missing: () => null,
  async prepare(scene: Scene): Promise<Ready> {
    const { star, directory, warmUps } = scene;
    const registry = await startOrigin(scene);
    const token = await joinToken(scene, registry);
    const supernode = `${star.origin.address}:${supernodePort}`;
    for (const [index, node] of star.nodes.entries()) {
      const name = `agent-${index}`;
      const command = [
        process.execPath,
        sampanProgram,
        "agent",
        "join",
        supernode,
        "--token",
        token,
      ];
      const settings = { SAMPAN_DATA: join(directory, name), SAMPAN_PLAIN_HTTP: registry };
      scene.start(node, name, command, settings);
    }
    for (const node of star.nodes) await untilAnswers(node, `http://${mirror}/v2/`);
    for (const { hash } of warmUps) {
      const pulls = star.nodes.map((node) =>
        pull(scene, { node, address: mirror, hash, file: null }),
      );
      await Promise.all(pulls);
    }
    return readyToPull(scene, mirror);
  },
};

async function joinToken({ star, directory }: Scene, registry: string): Promise<string> {
  const settings = { SAMPAN_DATA: join(directory, "origin"), SAMPAN_LISTEN: registry };
  const args = [sampanProgram, "supernode", "token", "--json"];
  const output = await star.origin
    .launch(process.execPath, args, { environment: settings })
    .succeeded();
  return JSON.parse(output).token;
}
