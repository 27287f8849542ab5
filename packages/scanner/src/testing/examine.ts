// Runs one detector on one file, and keeps its warnings.

import type { Detector } from "../detectors/detector.ts";
import type { Package } from "../model.ts";

export async function examine(
  detector: Detector,
  path: string,
  bytes: Buffer,
): Promise<{ packages: Package[]; warnings: string[] }> {
  const warnings: string[] = [];
  const packages = await detector.parse(
    { path, size: bytes.length, mode: 0o755 },
    {
      read: (offset, length) => bytes.subarray(offset, offset + length),
      temporaryPath() {
        throw new Error("this detector needs a file on disk");
      },
    },
    {
      addOwnedFile() {},
      addDetails() {},
      setBuild() {},
      warn: (message) => warnings.push(message),
    },
  );
  return { packages, warnings };
}
