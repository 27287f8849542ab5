// Runs the detectors on one file, without a layer or a worker.

import { ok } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RandomSource } from "@sampan/oci/testing";
import type { Detector } from "../detectors/detector.ts";
import { detectors } from "../detectors/index.ts";
import { type Package, ScanError } from "../model.ts";

export function detectorFor(path: string): Detector | undefined {
  return detectors.find((detector) => detector.wants({ path, size: 1000, mode: 0o644 }));
}

export async function detect(
  path: string,
  content: string | Uint8Array,
  detector = detectorFor(path),
): Promise<Package[]> {
  ok(detector, `no detector wants ${path}`);
  const bytes = Buffer.from(content);
  let directory: string | undefined;
  try {
    return await detector.parse(
      { path, size: bytes.length, mode: 0o644 },
      {
        read: (offset, length) => bytes.subarray(offset, offset + length),
        temporaryPath() {
          directory = mkdtempSync(join(tmpdir(), "sampan-detector-"));
          writeFileSync(join(directory, "file"), bytes);
          return join(directory, "file");
        },
      },
      { addOwnedFile() {}, addDetails() {}, setBuild() {}, warn() {} },
    );
  } finally {
    if (directory !== undefined) rmSync(directory, { recursive: true });
  }
}

export function namesAndVersions(packages: readonly Package[]): string[] {
  return packages.map(({ name, version }) => `${name} ${version}`);
}

/** Overwrites some bytes or truncates the file. Throws if parsing fails other than with `ScanError`. */
export async function detectDamaged(
  random: RandomSource,
  file: { readonly path: string; readonly bytes: Buffer; readonly detector?: Detector },
): Promise<void> {
  const bytes = Buffer.from(file.bytes);
  for (let count = 1 + random.int(bytes.length / 50); count > 0; count--) {
    bytes[random.int(bytes.length)] = random.int(2) === 0 ? 0xff : random.int(256);
  }
  const length = random.int(8) === 0 ? random.int(bytes.length) : bytes.length;
  await detect(file.path, bytes.subarray(0, length), file.detector).catch((error: unknown) => {
    if (!(error instanceof ScanError)) throw error;
  });
}
