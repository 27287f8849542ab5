// Lists the files of a directory or of a Hugging Face URL. A plain download does not load this.

import { type Clock, IoError } from "@sampan/env";
import type { Download } from "@sampan/p2p/dfget";
import { accepted, foldPath, Waiter } from "@sampan/p2p/dfget";
import type { HubRequest, S3Options } from "@sampan/p2p/files";
import { type HubFile, listFiles, listHubFiles, type OriginSource } from "@sampan/p2p/files";

export interface DirectoryOptions {
  readonly filesMax: number;
  readonly concurrentFiles: number;
  /** Selects files by their path below the URL. */
  readonly include?: (path: string) => boolean;
}

export interface Listing extends Pick<Download, "file" | "timeoutMs"> {
  readonly s3: S3Options;
  /** Present for an `hf://` URL. */
  readonly hub?: HubRequest | undefined;
  /** Null if the URL names one file. Otherwise the output is a directory. */
  readonly directory: DirectoryOptions | null;
}

export interface ListingDeps {
  readonly clock: Clock;
  readonly origin: OriginSource;
  readonly notice: (message: string) => void;
}

/** Throws an IoError if there is no file. */
export async function listDownloads(
  { clock, origin: direct, notice }: ListingDeps,
  { directory, file, hub, s3, timeoutMs }: Listing,
  signal: AbortSignal,
): Promise<readonly [HubFile, ...HubFile[]]> {
  // Each request is repeated by itself, because a long listing may not fit in one window of a limit.
  const waiter = new Waiter(clock, { notice, limitMs: timeoutMs });
  const origin: OriginSource = {
    ...direct,
    get: (request) => waiter.ask(() => direct.get(request), signal),
    read: (...request) => waiter.ask(() => direct.read(...request), signal),
  };
  let files: readonly HubFile[] = [];
  if (hub !== undefined) {
    const listed = await listHubFiles(hub, { get: origin.get, file, directory }, signal);
    notice(`${hub.repository} is at commit ${listed.commit}`);
    files = listed.files;
  } else if (directory !== null) {
    const listed = accepted(await listFiles(file, { ...directory, origin, s3 }, signal));
    files = listed.map((each) => ({ ...each, digest: null }));
  }
  checkDistinct(files, process.platform);
  const [first, ...rest] = files;
  if (first !== undefined) return [first, ...rest];
  const cause = directory?.include ? "no file matches --include-files" : "it lists no files";
  throw new IoError("empty", `${cause}; check the URL`);
}

/** Throws if one file would replace another, because this system takes their names for the same. */
export function checkDistinct(
  files: readonly Pick<HubFile, "path">[],
  platform: NodeJS.Platform,
): void {
  const seen = new Map<string, string>();
  for (const { path } of files) {
    const folded = foldPath(path, platform);
    const other = seen.get(folded);
    if (other !== undefined && other !== path) {
      const names = `${JSON.stringify(other)} and ${JSON.stringify(path)}`;
      const remedy = "select one of them with --include-files";
      throw new IoError("name-clash", `${names} are one file on this system; ${remedy}`);
    }
    seen.set(folded, path);
  }
}
