// Measures the server's cost of a 286 MB image push by skopeo.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import {
  buildImage,
  content,
  randomImage,
  seededRandom,
  type TestImage,
  writeLayout,
} from "@sampan/oci/testing";
import { isInstalled, run } from "#harness/command";
import { accessTo } from "./tokens.ts";
import type { Work } from "./works.ts";

const layersCount = 3;
const layerBytes = 95_333_333;
/** The offset of the gzip header's timestamp (RFC 1952, section 2.3), which clients ignore. */
const gzipTimeAt = 4;

export function skopeoMissing(): string | null {
  return isInstalled("skopeo") ? null : "skopeo is missing: apt-get install skopeo";
}

/** The layers are incompressible and differ in each push, so that no server already has them. */
export function skopeoPushWork(directory: string): Work {
  const layout = join(directory, "image");
  let image: TestImage | null = null;
  let pushes = 0;
  return {
    name: "push of 286 MB in three layers, by skopeo",
    figures: { "CPU s of the server": "less", "MB/s": "more" },
    targets: { "CPU s of the server": 2 },
    warmUpRoundsMax: 3,
    round: async (server) => {
      image ??= randomImage(seededRandom(1), { layers: layersCount, layerBytes });
      pushes += 1;
      image = restamped(image, pushes);
      rmSync(layout, { recursive: true, force: true });
      await writeLayout(layout, { v1: image });
      const to = `docker://${new URL(server.url).host}/library/bench-skopeo:v${pushes}`;
      const token = (await accessTo(server, "library/bench-skopeo"))["Authorization"]?.split(
        " ",
      )[1];
      const flags = [
        "-q",
        "--dest-tls-verify=false",
        ...(token ? ["--dest-registry-token", token] : []),
      ];
      const before = server.cpuSeconds();
      const started = performance.now();
      await run("skopeo", ["copy", ...flags, `oci:${layout}:v1`, to]);
      const seconds = (performance.now() - started) / 1000;
      const megabytes = (layersCount * layerBytes) / 1e6;
      return {
        "CPU s of the server": server.cpuSeconds() - before,
        "MB/s": megabytes / seconds,
      };
    },
  };
}

function restamped(image: TestImage, stamp: number): TestImage {
  const layers = image.layers.map((layer) => {
    const bytes = Buffer.from(layer.bytes.buffer, layer.bytes.byteOffset, layer.bytes.length);
    bytes.writeUInt32LE(stamp, gzipTimeAt);
    return { ...layer, ...content(layer.mediaType, bytes) };
  });
  return buildImage(layers);
}
