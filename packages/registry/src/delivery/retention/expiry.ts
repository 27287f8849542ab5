// Reads when an artifact expires: from its annotations, or else from the labels in its image config, where
// Quay looks. An index without an expiry of its own expires with the last of its images.

import { buffer } from "node:stream/consumers";
import { IoError } from "@sampan/env";
import { parseDuration, parseJson, parsePrintedDate } from "@sampan/env/parse";
import { type Descriptor, type Digest, mediaTypes, parseManifest } from "@sampan/oci/model";
import type { RemoteRepository } from "@sampan/oci/remote";
import type { Candidate } from "../../content/index.ts";
import { unreadableExpiry } from "./evaluation.core.ts";

const keys = ["sampan.expires", "quay.expires-after"];
const imageConfigs: readonly string[] = [mediaTypes.ociConfig, mediaTypes.dockerConfig];
/** Beyond these limits an expiry is unreadable. */
const valueCharsMax = 128;
const configBytesMax = 4 * 1024 * 1024;
const childrenMax = 100;
const depthMax = 2;
/** An earlier date is a placeholder, such as the zero time of a reproducible build. */
const earliestMs = Date.UTC(2000, 0);
const latestMs = Date.UTC(10_000, 0);

/** Returns the time, `unreadableExpiry`, or null if the artifact has no expiry. */
export async function readExpiry(
  repository: RemoteRepository,
  candidate: Candidate,
): Promise<number | null> {
  const pushedMs = candidate.tags.reduce(
    (latest, tag) => Math.max(latest, tag.pushedMs),
    candidate.repushedMs,
  );

  function timeOf(value: unknown): number {
    if (typeof value !== "string" || value.length > valueCharsMax) return unreadableExpiry;
    const duration = parseDuration(value);
    // 0 means "never" to some tools and "at once" to others.
    const time =
      duration.ok && duration.value > 0
        ? ({ ok: true, value: pushedMs + duration.value } as const)
        : parsePrintedDate(value);
    return time.ok && time.value >= earliestMs && time.value < latestMs
      ? time.value
      : unreadableExpiry;
  }

  function expiryIn(fields: Readonly<Record<string, unknown>>): number | null {
    // An empty label is how a Dockerfile removes that of its base image.
    const values = keys.map((key) => fields[key] ?? "").filter((value) => value !== "");
    return values.length === 0 ? null : Math.max(...values.map(timeOf));
  }

  async function ofConfig({ digest, mediaType, size }: Descriptor): Promise<number | null> {
    if (!imageConfigs.includes(mediaType) || size === 0) return null;
    const blob = size > configBytesMax ? null : await repository.getBlob(digest, { size });
    if (!blob?.ok) return unreadableExpiry;
    const json = parseJson((await buffer(blob.value.stream)).toString());
    if (!json.ok) return unreadableExpiry;
    const image = json.value as {
      created?: unknown;
      config?: { Labels?: Record<string, unknown> };
    } | null;
    const time = expiryIn(image?.config?.Labels ?? {});
    const builtMs = typeof image?.created === "string" ? Date.parse(image.created) : 0;
    // A date before the build was inherited from a base image.
    return time !== null && time < builtMs ? unreadableExpiry : time;
  }

  async function ofManifest(digest: Digest, depth: number): Promise<number | null> {
    const content = await repository.getManifest({ type: "digest", digest });
    const parsed = content.ok ? parseManifest(content.value.bytes, content.value.mediaType) : null;
    if (!parsed?.ok) return unreadableExpiry;
    const manifest = parsed.value;
    const own = expiryIn(manifest.annotations);
    if (own !== null) return own;
    if (manifest.type === "image") return await ofConfig(manifest.config);
    const images = manifest.children.filter(({ platform }) => platform?.os !== "unknown");
    if (depth === depthMax || images.length > childrenMax) return unreadableExpiry;
    const times: (number | null)[] = [];
    for (const image of images) times.push(await ofManifest(image.digest, depth + 1));
    return times.every((time) => time === null)
      ? null
      : Math.max(...times.map((time) => time ?? unreadableExpiry));
  }

  try {
    return await ofManifest(candidate.digest, 0);
  } catch (error) {
    if (error instanceof IoError) return unreadableExpiry;
    throw error;
  }
}
