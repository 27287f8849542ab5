// The interface between the layer reader and the parsers of package databases and lock files.

import type { Package } from "../model.ts";

export interface FileHeader {
  /** The normalised path in the layer, with no leading slash. */
  readonly path: string;
  readonly size: number;
  readonly mode: number;
}

export interface Detector {
  /** The kind of file, for error messages: "dpkg database". */
  readonly name: string;
  /** The reader does not pass a larger file to `parse`. */
  readonly maxBytes: number;
  /**
   * If true, a file that is too large or damaged fails the scan, because the report would otherwise
   * look clean. If false, the file is skipped with a warning.
   */
  readonly required: boolean;
  /** Called for every regular file of a layer, so it must be cheap. */
  wants(file: FileHeader): boolean;
  /** If present, the reader drops the file unless this accepts its first 4 KiB. */
  accepts?(head: Buffer): boolean;
  /** Returns the packages that the file lists. Throws `ScanError` if the file is damaged. */
  parse(file: FileHeader, content: FileContent, notes: FileNotes): Promise<Package[]>;
}

/** Receives what a file states besides its own packages. */
export interface FileNotes {
  /** Records that the system package `owner` installed a file. The checksum is MD5, SHA-1 or SHA-256. */
  addOwnedFile(owner: string, path: string, checksum?: Buffer): void;
  addDetails(details: PackageDetails): void;
  setBuild(build: BuildInformation): void;
  /** Records that a part of the file could not be examined. The message is shown as it is. */
  warn(message: string): void;
}

/** What one of Red Hat's builds states about itself. The property names are stored names. */
export interface BuildInformation {
  readonly cpes: readonly string[];
  readonly contentSets: readonly string[];
}

/** Facts about a package that another file lists. Without a version they apply to all versions. */
export type PackageDetails = Pick<Package, "type" | "name" | "license" | "hashes"> & {
  readonly version?: string;
};

/** The content of a file. The reader keeps a small one in memory and a large one on disk. */
export interface FileContent {
  /** Returns up to `length` bytes, and fewer only at the end of the file. */
  read(offset: number, length: number): Buffer;
  /** Returns the path of a temporary file with this content, which exists until `parse` ends. */
  temporaryPath(): string;
}
