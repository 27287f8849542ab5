// Test-pulls one blob of an image through a mirror, using the path-prefix form that container
// runtimes use if they do not send `?ns=`.

import { errorMessage } from "@sampan/env";
import type { Descriptor, ImageManifest } from "@sampan/oci/model";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import { CommandFailure } from "../failure.ts";
import { findLogin } from "../saved-login.ts";
import type { Terminal } from "../terminal.ts";
import { parseLocation } from "./location.ts";

/** The test fails if the mirror sends nothing for this long. Container runtimes wait longer. */
const stallMs = 20_000;
/** Blobs up to this size do not need a swarm, so they would not test P2P transfer. */
const bytesWanted = 256 * 1024;

export interface TrialPull {
  /** The digest of the layer that was read, or of the config if the image has no layers. */
  readonly digest: string;
  readonly bytes: number;
  /** A supernode sends so small a blob in its reply, which the agent does not count as received. */
  readonly isSmall: boolean;
}

export interface TrialTarget {
  /** The mirror's `host:port`. */
  readonly mirror: string;
  readonly image: string;
}

/** The registry has refused the login or the image, which says nothing against the agent. */
export class PullRefused extends CommandFailure {}

/** Throws the error returned by the mirror or its upstream registry. */
export async function tryPull(terminal: Terminal, target: TrialTarget): Promise<TrialPull> {
  const { remoteRepository, close, wanted } = await openImage(terminal, target, "registry");
  try {
    const manifest = await findImage(remoteRepository, wanted);
    const blob = chooseBlob(manifest);
    const found = accepted(await remoteRepository.getBlob(blob.digest, { size: blob.size }));
    let bytes = 0;
    for await (const chunk of found.stream) bytes += chunk.length;
    return { digest: blob.digest, bytes, isSmall: bytes <= bytesWanted };
  } catch (error) {
    throw error instanceof CommandFailure ? error : new CommandFailure(errorMessage(error));
  } finally {
    close();
  }
}

/**
 * Checks whether podman could pull the image through the mirror. podman sends a mirror only the
 * login saved for that mirror, never the upstream registry's.
 */
export async function canPodmanPull(terminal: Terminal, target: TrialTarget): Promise<boolean> {
  const { remoteRepository, close, wanted } = await openImage(terminal, target, "mirror");
  try {
    return (await remoteRepository.getManifest(wanted)).ok;
  } finally {
    close();
  }
}

interface OpenImage {
  readonly remoteRepository: RemoteRepository;
  readonly wanted: Reference;
  readonly close: () => void;
}

async function openImage(
  terminal: Terminal,
  { image, mirror }: TrialTarget,
  loginOf: "mirror" | "registry",
): Promise<OpenImage> {
  const { host, repository, reference } = parseLocation(image, "--image", {
    plainHttp: false,
    tls: false,
  });
  const { createNodeEnv } = await import("@sampan/env/node");
  const { createRemote } = await import("@sampan/oci/remote");
  const { parseRepositoryName, parseTag } = await import("@sampan/oci/model");
  const name = parseRepositoryName(`${host.toLowerCase().replace(":", "_")}/${repository}`);
  const latest = parseTag("latest");
  if (!name.ok || !latest.ok)
    throw new CommandFailure(`invalid --image ${image}: the name is too long`, 2);
  const env = createNodeEnv({ service: "cli", log: { level: "error", format: "pretty" } });
  const scope =
    loginOf === "mirror" ? { host: mirror, repository: name.value } : { host, repository };
  const credentials = await findLogin(terminal, { ...scope, defaultHelper: "always" });
  const remote = createRemote(
    env,
    { credentials },
    { registry: new URL(`http://${mirror}`), stallMs, connectionsMax: 1, retriesMax: 0 },
  );
  return {
    remoteRepository: remote.repository(name.value),
    wanted: reference ?? { type: "tag", tag: latest.value },
    close: () => remote.close(),
  };
}

type Reference = Parameters<RemoteRepository["getManifest"]>[0];

/** Returns the image manifest; for an index, that of its first image. */
async function findImage(
  remoteRepository: RemoteRepository,
  wanted: Reference,
): Promise<ImageManifest> {
  const { parseManifest } = await import("@sampan/oci/model");
  const { bytes, mediaType } = accepted(await remoteRepository.getManifest(wanted));
  const manifest = parseManifest(bytes, mediaType);
  if (!manifest.ok) throw new CommandFailure(manifest.error.message);
  if (manifest.value.type === "image") return manifest.value;
  const [first] = manifest.value.children;
  if (first === undefined) throw new CommandFailure("the image index is empty");
  return await findImage(remoteRepository, { type: "digest", digest: first.digest });
}

/** Picks the smallest layer that is large enough for P2P transfer, or else the largest one. */
function chooseBlob({ config, layers }: ImageManifest): Descriptor {
  const bySize = [...layers].sort((one, other) => one.size - other.size);
  return bySize.find(({ size }) => size > bytesWanted) ?? bySize.at(-1) ?? config;
}

function accepted<Value>(
  answer: { ok: true; value: Value } | { ok: false; error: RemoteFailure },
): Value {
  if (answer.ok) return answer.value;
  const { code, message } = answer.error;
  const isRefused = code === "unauthorized" || code === "denied" || code === "not-found";
  throw isRefused ? new PullRefused(message) : new CommandFailure(message);
}
