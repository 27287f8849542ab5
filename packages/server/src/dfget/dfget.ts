// Assembles `dfget`: the source, the route through the swarm, and the download of each file.

import { err, errorCode } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import {
  type AcquireLock,
  accepted,
  checkOutput,
  createThrottle,
  type Download,
  downloadFile,
  hubRemedy,
  TreeWriter,
  withRemedy,
} from "@sampan/p2p/dfget";
import type { FileSource, OriginSource } from "@sampan/p2p/files";
import { Closers } from "../closers.ts";
import { acquireLock } from "../data-directory/directory-lock.ts";
import type { Artifact } from "./artifact.ts";
import type { Listing } from "./listing.ts";
import { openRoutes, type RouteOptions } from "./routes.ts";
import { type DfgetObserver, type Run, saveTree } from "./tree.ts";

export { invalidHubUrl, parseFileDigest, parseHubUrl, signatureOf } from "@sampan/p2p/dfget";
export type { HubRequest } from "@sampan/p2p/files";
export { parseIncludes } from "./includes.ts";
export type { DfgetObserver, Outcome } from "./tree.ts";

export interface Dfget extends Omit<Download, "observer">, RouteOptions, Listing {
  /** Skips certificate verification when this process reads the source. */
  readonly insecure?: boolean;
  /** Present for an `oci://` URL, whose output is a directory. */
  readonly artifact?: Artifact | undefined;
}

const sourceStallMs = 30_000;
const sourceResponseMs = 240_000;

/** The sources load on first use, because a download through an agent needs none of them. */
const sources = () => import("@sampan/p2p/files");
const artifacts = () => import("./artifact.ts");

/**
 * Throws an IoError if a single file fails. The failure of a file in a directory is an outcome,
 * and the other files continue.
 */
export async function runDfget(
  env: NodeEnv,
  options: Dfget,
  observer: DfgetObserver,
  signal: AbortSignal,
): Promise<void> {
  const { artifact, directory, s3 } = options;
  const connections = options.connections * (directory?.concurrentFiles ?? 1);
  const closers = new Closers({ error: (...line) => env.log.error(...line) });
  try {
    let opened: Promise<OriginSource> | undefined;
    const openOrigin = (): Promise<OriginSource> => {
      opened ??= sources().then(({ createOriginSource }) =>
        createOriginSource(env, {
          hosts: null,
          stallMs: sourceStallMs,
          responseMs: sourceResponseMs,
          connectionsMax: connections,
          insecure: options.insecure ?? false,
        }),
      );
      return opened;
    };
    closers.add("connections to the source", async () => (await opened)?.close());
    let origin: FileSource = {
      stat: async (...args) => (await openOrigin()).stat(...args),
      read: async (...args) => (await openOrigin()).read(...args),
    };
    if (artifact !== undefined) {
      const remote = await artifact.connect(env, connections);
      closers.add("connections to the registry", async () => remote.close());
      origin = (await artifacts()).registryFilesOf(remote, artifact);
    }
    const notice = (message: string) => observer.notice?.(message);
    if (directory === null) await checkOutput(options.output, options.overwrite);
    const routes = await openRoutes(env, { origin, closers, notice }, options, signal);
    const deps = {
      route: routes.route,
      fallback: options.delivery === "link" ? null : routes.fallback,
      acquireLock: lock,
      throttle: createThrottle(env.clock, options.rate),
    };
    const save: Run["save"] = async (through, { file: named, digest, use }, output) => {
      const file = /^s3:/i.test(named.url)
        ? accepted(await (await sources()).resolveS3(env, named, s3))
        : named;
      const download: Download = {
        ...options,
        // An archive is only read, and a damaged one from an earlier run is replaced.
        ...(use && {
          overwrite: true,
          delivery: options.delivery === "stream" ? "stream" : "copy",
        }),
        file,
        digest: options.digest ?? digest,
        output,
        observer: observer.observe(output),
      };
      try {
        return { kind: "saved", ...(await downloadFile(env, through, download, signal)) };
      } catch (error) {
        throw explained(error, options);
      }
    };
    const list = async () => {
      const { listDownloads } = await import("./listing.ts");
      return await listDownloads(
        { clock: env.clock, origin: await openOrigin(), notice },
        options,
        signal,
      );
    };
    if (directory === null) {
      const wanted = options.hub === undefined ? { ...options, path: "" } : (await list())[0];
      observer.planned(1, routes.description);
      observer.finished(options.output, await save(deps, wanted, options.output));
      return;
    }

    const writer = new TreeWriter(lock);
    closers.add("output directories", () => writer.close());
    const { description } = routes;
    const run = { env, deps: { ...deps, writer }, options, description, observer, signal, save };
    if (artifact === undefined) await saveTree(run, await list(), directory);
    else await (await artifacts()).saveArtifact(run, artifact, directory);
  } catch (error) {
    throw explained(error, options);
  } finally {
    await closers.close();
  }
}

/** Gives a refusal the remedy for its kind of URL. */
function explained(error: unknown, { artifact, hub }: Dfget): unknown {
  if (hub !== undefined) return withRemedy(error, hubRemedy);
  if (artifact === undefined) return error;
  const remedy = `; check the name, or log in with \`sampan login ${artifact.registry}\``;
  return withRemedy(error, (status) => (status === 401 || status === 403 ? remedy : ""));
}

const lock: AcquireLock = async (path) => {
  try {
    const held = await acquireLock(path);
    return held.ok ? held : err(`another dfget (process ${held.error.pid} on ${held.error.host})`);
  } catch (error) {
    // The lock needs hard links, which FAT and some network filesystems lack. Downloads stay
    // correct without it (p2p/dfget/partial-file.ts). Windows reports the lack as EISDIR.
    if (!["EPERM", "ENOTSUP", "ENOSYS", "EISDIR"].includes(errorCode(error) ?? "")) throw error;
    return { ok: true, value: { release: async () => {} } };
  }
};
