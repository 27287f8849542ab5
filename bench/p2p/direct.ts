// The baseline without P2P: every node pulls the blob directly from the registry.

import { isInstalled } from "#harness/command";
import { readyToPull, startOrigin } from "./origin.ts";
import type { Ready, Scene, Way } from "./way.ts";

export const direct: Way = {
  name: "curl",
  missing: () => (isInstalled("curl") ? null : "curl: apt-get install curl"),
  async prepare(scene: Scene): Promise<Ready> {
    return readyToPull(scene, await startOrigin(scene));
  },
};
