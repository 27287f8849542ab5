// Downloads the listed files of a directory, a Hugging Face repository or an artifact.

import { dirname, join } from "node:path";
import { errorCode, errorMessage } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { NodeEnv } from "@sampan/env/node";
import {
  checkFolder,
  type Download,
  type DownloadDeps,
  type Downloaded,
  type DownloadObserver,
  hasDigest,
  otherContent,
  type TreeWriter,
} from "@sampan/p2p/dfget";
import type { HubFile } from "@sampan/p2p/files";
import type { DirectoryOptions } from "./listing.ts";

export type Outcome =
  | ({ readonly kind: "saved"; readonly isUnpacked?: boolean } & Downloaded)
  | { readonly kind: "exists" }
  | { readonly kind: "failed"; readonly reason: string };

export interface DfgetObserver {
  /** `route` completes the sentence "downloading …". An archive counts as one file. */
  planned(files: number, route: string): void;
  notice?(message: string): void;
  observe(output: string): DownloadObserver;
  finished(output: string, outcome: Outcome): void;
  /** Ends the download of an archive. Each of its files then gets a call of `finished`. */
  unpacking?(archive: string): void;
}

export interface TreeFile extends HubFile {
  /** Unpacks the file, which is then no output itself. */
  use?(path: string): Promise<void>;
}

/** One run of `dfget`. */
export interface Run {
  readonly env: NodeEnv;
  readonly deps: DownloadDeps & { readonly writer: TreeWriter };
  readonly options: Pick<Download, "output" | "overwrite">;
  /** Completes the sentence "downloading …". */
  readonly description: string;
  readonly observer: DfgetObserver;
  readonly signal: AbortSignal;
  save(deps: DownloadDeps, file: TreeFile, output: string): Promise<Outcome>;
}

/** The failure of a file is an outcome, and the other files continue. */
export async function saveTree(
  { deps, description, observer, options, save, signal }: Run,
  files: readonly TreeFile[],
  { concurrentFiles }: DirectoryOptions,
): Promise<void> {
  const outputOf = (file: TreeFile): string => join(options.output, file.path);
  const update = async (file: TreeFile, output: string): Promise<Outcome> => {
    checkFolder(options.output, dirname(file.path));
    if (file.digest && (await hasDigest(output, file.digest, signal))) return { kind: "exists" };
    return await save(deps, file, output);
  };
  const saveListed = async (file: TreeFile): Promise<void> => {
    if (signal.aborted) return;
    const output = outputOf(file);
    const outcome = await update(file, output).catch((error) => outcomeOf(error, file));
    if (signal.aborted) return;
    if (file.use === undefined || outcome.kind === "failed")
      return observer.finished(output, outcome);
    observer.unpacking?.(output);
    await file.use(output);
  };
  observer.planned(files.length, description);
  await deps.writer.tidy(
    options.output,
    files.map(({ path }) => path),
  );
  const slots = new Semaphore(concurrentFiles);
  const saved = await Promise.allSettled(files.map((file) => slots.run(1, () => saveListed(file))));
  signal.throwIfAborted();
  for (const each of saved) if (each.status === "rejected") throw each.reason;
}

/** A file that exists is skipped, so that running the command again completes the directory. */
function outcomeOf(error: unknown, { digest }: HubFile): Outcome {
  if (errorCode(error) !== "exists") return { kind: "failed", reason: errorMessage(error) };
  return digest === null ? { kind: "exists" } : { kind: "failed", reason: otherContent };
}
