// BitTorrent with aria2: a seed and a tracker at the origin, and a leecher on every node. The
// measured time includes peer discovery, as a real pull would.

import { readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { isInstalled } from "#harness/command";
import { untilAnswers } from "./origin.ts";
import type { Host } from "./star.ts";
import { torrentOf } from "./torrent.ts";
import type { Ready, Scene, Way } from "./way.ts";

const trackerPort = 6969;
/** With these options, no uplink idles for lack of peers, and complete peers keep seeding. */
const options = [
  "--enable-dht=false",
  "--enable-dht6=false",
  "--bt-enable-lpd=false",
  "--enable-peer-exchange=true",
  "--listen-port=6881",
  "--file-allocation=none",
  "--bt-tracker-interval=2",
  "--bt-max-peers=0",
  "--bt-request-peer-speed-limit=100M",
  "--seed-ratio=0",
  "--seed-time=600",
  "--check-integrity=false",
  "--summary-interval=0",
];

export const aria2: Way = {
  name: "aria2",
  missing: () => (isInstalled("aria2c") ? null : "aria2: apt-get install aria2"),
  async prepare({ star, directory, blob }: Scene): Promise<Ready> {
    const { origin } = star;
    const tracker = `${origin.address}:${trackerPort}`;
    const url = `http://${tracker}/announce`;
    const torrent = join(directory, "blob.torrent");
    writeFileSync(torrent, torrentOf(basename(blob.file), readFileSync(blob.file), url));
    const complete = join(directory, "complete");
    writeFileSync(complete, "#!/bin/sh\necho complete\n", { mode: 0o755 });

    const program = fileURLToPath(new URL("./torrent-tracker.js", import.meta.url));
    origin.launch(process.execPath, [program, tracker], { stdout: "ignore" });
    await untilAnswers(origin, url);
    const seed = ["--bt-seed-unverified=true", `--dir=${dirname(blob.file)}`, torrent];
    origin.launch("aria2c", [...options, ...seed], { stdout: "ignore" });
    return {
      fetch: (node, index) => leech(node, join(directory, String(index)), { torrent, complete }),
    };
  },
};

async function leech(
  node: Host,
  directory: string,
  files: { readonly torrent: string; readonly complete: string },
): Promise<string> {
  const hook = `--on-bt-download-complete=${files.complete}`;
  const args = [...options, hook, `--dir=${directory}`, files.torrent];
  const child = node.launch("aria2c", args);
  // The round has its own time limit.
  await child.waitFor("the download", () => child.output().includes("complete\n"), {
    timeoutMs: Number.POSITIVE_INFINITY,
    pollMs: 10,
  });
  return join(directory, "blob");
}
