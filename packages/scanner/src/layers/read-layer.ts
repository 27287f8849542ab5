// Reads a layer as a stream and passes its files to the detectors. Nothing is extracted under its
// own name, and no symbolic link is followed. Whiteouts follow the OCI image specification.

import { posix } from "node:path";
import { pipeline } from "node:stream";
import { errorMessage } from "@sampan/env";
import { decompress, guardTarStream, LayerError } from "@sampan/oci/layers";
import { extract, type Header } from "tar-stream";
import type {
  BuildInformation,
  Detector,
  FileHeader,
  FileNotes,
  PackageDetails,
} from "../detectors/detector.ts";
import { isFixture } from "../detectors/locations.ts";
import { isOsRelease, osReleaseBytesMax, parseOsRelease } from "../detectors/os-release.ts";
import { unsupportedSoftwareWarning } from "../detectors/unsupported.ts";
import { type Package, ScanError } from "../model.ts";
import { checksumsOf } from "./checksums.ts";
import { type IndexedFile, indexVersion, type LayerIndex } from "./layer-index.ts";
import type { LayerLimits } from "./limits.ts";
import { canBeOwned, OwnedFilesBuilder } from "./owned-files.ts";
import { PathChangesBuilder, parentOf } from "./path-changes.ts";
import { SpooledFile } from "./spooled-file.ts";

/** Linux's PATH_MAX. */
const pathCharactersMax = 4096;
const headBytes = 4096;
const whiteoutPrefix = ".wh.";
const opaqueWhiteout = ".wh..wh..opq";
/** Old tar programs write no format marker. tar-stream's types lack this option. */
const tarOptions: object = { allowUnknownFormat: true };

export interface ReadOptions {
  readonly detectors: readonly Detector[];
  readonly limits: LayerLimits;
  /** A directory for temporary files that nothing else uses. It need not exist. */
  readonly temporaryDirectory: string;
  /** Whether `open` may be called twice. */
  readonly canReopen: boolean;
}

/**
 * Indexes a layer. Throws `ScanError` if it is damaged or exceeds a limit.
 *
 * pnpm and uv install packages as hard links to files with meaningless names, whose content has
 * already passed when the link appears. Such a layer is read a second time.
 */
export async function readLayer(
  open: () => AsyncIterable<Buffer>,
  options: ReadOptions,
): Promise<LayerIndex> {
  const first = new LayerReader(options, new Map(), !options.canReopen);
  const index = await first.read(open());
  if (first.missedLinks.size === 0) return index;
  return new LayerReader(options, first.missedLinks, true).read(open());
}

type Content = Omit<IndexedFile, "path">;

class LayerReader {
  /** Maps the target of a hard link to the link, if only the link's name interests a detector. */
  readonly missedLinks = new Map<string, string>();
  readonly #options: ReadOptions;
  readonly #knownLinks: ReadonlyMap<string, string>;
  readonly #isLastPass: boolean;
  readonly #changes = new PathChangesBuilder();
  readonly #files = new Map<string, Content>();
  /** The targets of `#knownLinks`, parsed under the names of their links. */
  readonly #linkTargets = new Map<string, Content>();
  #packageCount = 0;
  #indexBytes = 0;

  constructor(options: ReadOptions, knownLinks: ReadonlyMap<string, string>, isLastPass: boolean) {
    this.#options = options;
    this.#knownLinks = knownLinks;
    this.#isLastPass = isLastPass;
  }

  async read(layer: AsyncIterable<Buffer>): Promise<LayerIndex> {
    const { limits } = this.#options;
    const archive = extract(tarOptions);
    guardTarStream(archive, limits.extendedHeaderBytesMax);
    // The pipeline reports an error through the archive.
    pipeline(decompress(layer, limits), archive, () => {});
    let entries = 0;
    try {
      for await (const entry of archive) {
        entries += 1;
        if (entries > limits.entriesMax) {
          throw new ScanError(`the layer has more than ${limits.entriesMax} files`);
        }
        await this.#addEntry(entry.header, entry as AsyncIterable<Buffer>);
        entry.resume();
      }
    } catch (error) {
      if (error instanceof ScanError || isSystemError(error)) throw error;
      if (error instanceof LayerError) throw new ScanError(error.message);
      throw new ScanError(`the layer is truncated or damaged: ${errorMessage(error)}`);
    }
    const files = [...this.#files].map(([path, content]) => ({ path, ...content }));
    return { version: indexVersion, files, changes: this.#changes.encode() };
  }

  async #addEntry(header: Header, chunks: AsyncIterable<Buffer>): Promise<void> {
    const { type, size = 0, mode = 0, linkname } = header;
    if (!Number.isSafeInteger(size) || size < 0) throw new Error("invalid size in a tar header");
    const path = normalize(header.name);
    if (path === "") return;
    const name = path.slice(path.lastIndexOf("/") + 1);
    if (name === opaqueWhiteout) return this.#changes.makeOpaque(parentOf(path));
    if (name.startsWith(whiteoutPrefix)) {
      return this.#changes.replace(path.slice(0, -name.length) + name.slice(whiteoutPrefix.length));
    }

    // If a path appears twice, the later entry wins.
    this.#files.delete(path);
    if (type === "directory") return this.#changes.addDirectory(path);
    this.#changes.replace(path);
    if (type === "file" || type === "contiguous-file") {
      const link = this.#knownLinks.get(path);
      const content = await this.#parse({ path: link ?? path, size, mode }, chunks);
      const warning = unsupportedSoftwareWarning(path);
      if (link !== undefined) this.#linkTargets.set(path, content);
      else this.#addFile(path, warning === undefined ? content : { ...content, warning });
    } else if (type === "link") {
      this.#addHardLink(path, normalize(linkname ?? ""), mode);
    } else if (type === "symlink" && isOsRelease(path)) {
      const link = posix.resolve("/", parentOf(path), linkname ?? "").slice(1);
      this.#addFile(path, { link });
    }
  }

  #addHardLink(path: string, target: string, mode: number): void {
    // The header of a link has no size.
    const wants = (detector: Detector, name: string) =>
      detector.wants({ path: name, size: 1, mode });
    const content = this.#files.get(target);
    if (content !== undefined) {
      this.#addFile(path, content);
      return;
    }
    const missed = this.#options.detectors.find(
      (each) => wants(each, path) && !wants(each, target),
    );
    if (missed === undefined && (!isOsRelease(path) || isOsRelease(target))) return;

    const parsed = this.#linkTargets.get(target);
    if (parsed !== undefined) {
      this.#addFile(path, parsed);
    } else if (!this.#isLastPass) {
      this.#count(0, path.length + target.length);
      this.missedLinks.set(target, path);
    } else if (missed !== undefined) {
      const warning = skip(missed, path, `it is a hard link to /${target}, which was not read`);
      this.#addFile(path, { warning });
    }
  }

  async #parse(file: FileHeader, chunks: AsyncIterable<Buffer>): Promise<Content> {
    const isRelease = isOsRelease(file.path) && file.size <= osReleaseBytesMax;
    let detectors = this.#options.detectors.filter((detector) => detector.wants(file));
    if (detectors.length === 0 && !isRelease) return {};

    const spooled = new SpooledFile(this.#options.temporaryDirectory);
    try {
      let warning: string | undefined;
      let received = 0;
      for await (const chunk of chunks) {
        const hadHead = received >= headBytes;
        received += chunk.length;
        if (hadHead && detectors.length === 0 && !isRelease) continue;
        spooled.append(chunk);
        if (hadHead || received < Math.min(headBytes, file.size)) continue;
        const head = spooled.read(0, headBytes);
        detectors = detectors.filter((detector) => {
          if (detector.accepts?.(head) === false) return false;
          if (file.size <= detector.maxBytes) return true;
          warning = skip(detector, file.path, `it is larger than ${detector.maxBytes} bytes`);
          return false;
        });
      }
      if (received < file.size) throw new Error("unexpected end of file");
      if (received === 0) detectors = detectors.filter((each) => each.accepts === undefined);

      const distribution = isRelease ? parseOsRelease(spooled.read(0, file.size).toString()) : null;
      if (distribution !== null) return { distribution };
      let packages: Package[] = [];
      const owned = new OwnedFilesBuilder(this.#options.detectors);
      const details: PackageDetails[] = [];
      let build: BuildInformation | undefined;
      const notes: FileNotes = {
        addOwnedFile: (owner, path, checksum) => owned.add(owner, path, checksum),
        addDetails: (each) => details.push(each),
        setBuild(stated) {
          build = stated;
        },
        warn(message) {
          warning = message;
        },
      };
      for (const detector of detectors) {
        try {
          packages = packages.concat(await detector.parse(file, spooled, notes));
        } catch (error) {
          if (isSystemError(error)) throw error;
          warning = skip(detector, file.path, errorMessage(error));
        }
      }
      // Test data is often damaged on purpose.
      if (isFixture(file.path)) warning = undefined;
      const owns = owned.encode();
      // Without a detector, only the head of the file was spooled.
      const needsChecksums = detectors.length > 0 && canBeOwned(packages, warning);
      return {
        ...(packages.length > 0 && { packages }),
        ...(owns.length > 0 && { owns }),
        ...(details.length > 0 && { details }),
        ...(build !== undefined && { build }),
        ...(warning !== undefined && { warning }),
        ...(needsChecksums && { checksums: checksumsOf(spooled, file.size) }),
      };
    } finally {
      spooled.close();
    }
  }

  #addFile(path: string, content: Content): void {
    if (Object.keys(content).length === 0) return;
    const json = JSON.stringify(content);
    this.#count(content.packages?.length ?? 0, path.length + json.length);
    // A substring keeps its whole source text in memory, and the copy does not.
    this.#files.set(path, JSON.parse(json));
  }

  #count(packages: number, bytes: number): void {
    const { packagesMax, indexBytesMax } = this.#options.limits;
    this.#packageCount += packages;
    this.#indexBytes += bytes;
    if (this.#packageCount > packagesMax) {
      throw new ScanError(`the layer has more than ${packagesMax} packages`);
    }
    if (this.#indexBytes > indexBytesMax) {
      throw new ScanError(`the layer's package list is larger than ${indexBytesMax} bytes`);
    }
  }
}

/** Returns the warning for a file that cannot be read, or throws if the scan requires the file. */
function skip(detector: Detector, path: string, reason: string): string {
  const message = `cannot read the ${detector.name} /${path}: ${reason.slice(0, 300)}`;
  if (detector.required) throw new ScanError(message);
  return message;
}

/** Returns the path relative to the root, with no `.`, `..` or extra slashes. */
function normalize(name: string): string {
  if (name.length > pathCharactersMax) {
    throw new ScanError(`the layer has a path of more than ${pathCharactersMax} characters`);
  }
  if (!/(^|\/)\.{0,2}(\/|$)/.test(name)) return name;
  const parts: string[] = [];
  for (const part of name.split("/")) {
    if (part === "" || part === ".") continue;
    if (part !== "..") parts.push(part);
    else if (parts.pop() === undefined) {
      throw new ScanError(`the layer has a path outside its root: ${JSON.stringify(name)}`);
    }
  }
  return parts.join("/");
}

/** A failure such as a full disk says nothing about the layer, so it must not be stored. */
function isSystemError(error: unknown): boolean {
  return typeof error === "object" && error !== null && "syscall" in error;
}
