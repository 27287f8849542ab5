// Reads files from packed Helm charts. Only one chart is unpacked at a time, to bound memory.

import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { Semaphore } from "@sampan/env/async";
import { type Exceeded, findInTar } from "./tar.ts";

export interface ChartReader {
  /**
   * Returns the file with this lower-case name in the chart's folder, or an empty buffer if there is
   * none, as Harbor does. Returns null if the chart is damaged or too large.
   */
  file(chart: Uint8Array, name: string): Promise<Buffer | Exceeded | null>;
}

/** Guards against decompression bombs. Helm needs a packed chart to fit in a secret of 1 MiB. */
const unpackedBytesMax = 32 * 1024 * 1024;

export function createChartReader(): ChartReader {
  const unpacking = new Semaphore(1);
  return { file: (chart, name) => unpacking.run(1, () => readFile(chart, name)) };
}

/** Never throws. */
async function readFile(chart: Uint8Array, name: string): Promise<Buffer | Exceeded | null> {
  try {
    const archive = await promisify(gunzip)(chart, { maxOutputLength: unpackedBytesMax });
    const file = await findInTar(archive, (path) => isInFolder(path, name));
    if (file === "damaged") return null;
    if (file !== null && !Buffer.isBuffer(file)) return file;
    // The copy lets the archive be freed.
    return Buffer.from(file ?? []);
  } catch {
    return null;
  }
}

/** Matches `app/README.md`, but not the README of a subchart. */
function isInFolder(path: string, name: string): boolean {
  const parts = path.replace(/^\.\//, "").split("/");
  return parts.length === 2 && parts[1]?.toLowerCase() === name;
}
