// What the scanner stores about one layer. The property names are stored names.

import type { BuildInformation, PackageDetails } from "../detectors/detector.ts";
import type { Distribution, Package } from "../model.ts";

/** Raise this when a detector or the format changes, so that stored layers are indexed again. */
export const indexVersion = 5;

export interface LayerIndex {
  readonly version: number;
  readonly files: readonly IndexedFile[];
  /** The paths that this layer replaces or deletes in lower layers. See path-changes.ts. */
  readonly changes: string;
}

/** A file that matters to a scan. */
export interface IndexedFile {
  readonly path: string;
  readonly packages?: readonly Package[];
  /** Maps the name of a system package to its files' path hashes and checksums. See owned-files.ts. */
  readonly owns?: readonly (readonly [owner: string, hashes: string, checksums?: string])[];
  /** Present if a system package could own the file, and it was read in full. See checksums.ts. */
  readonly checksums?: readonly string[];
  readonly details?: readonly PackageDetails[];
  readonly build?: BuildInformation;
  /** Why the file, or a part of it, was skipped. */
  readonly warning?: string;
  /** The content of an os-release file. */
  readonly distribution?: Distribution;
  /** The target of a symbolic link to an os-release file, relative to the root. */
  readonly link?: string;
}
