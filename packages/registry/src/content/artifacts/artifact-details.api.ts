// The fields of an artifact that come from its manifest and config: `references`, `annotations`,
// `extra_attrs` and `model`. They are read on demand and cached as JSON text, because parsed JSON can
// take twenty times the memory of its source.

import { Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { isObject } from "@sampan/env/parse";
import type { Reader } from "@sampan/kv/txn";
import type { Descriptor, Manifest, Platform } from "@sampan/oci/model";
import { mediaTypes } from "@sampan/oci/model";
import { numberOf } from "../../access/index.ts";
import { type ApiArtifactReference, cacheLimit } from "../../base/index.ts";
import { mayBeOllamaModel } from "../manifests/model-formats.ts";
import type { Artifact } from "../manifests/push-times.ts";
import { type JsonObject, parseConfig } from "./additions/config-json.api.ts";
import type { ArtifactContent } from "./artifact-content.store.ts";
import { apiModel, modelOutlineOf } from "./models/model-facts.api.ts";

export interface ArtifactDetailsReader {
  /**
   * Returns the fields as members of a JSON object, each preceded by a comma. A field that cannot be
   * read is omitted. In a list, so is a field that does not fit in `listedBytesMax`.
   */
  read(reader: Reader, artifact: Artifact, view: "list" | "single"): Promise<string>;
}

const listedBytesMax = 128 * 1024;
const cacheBytesMax = 32 * 1024 * 1024;
/** An estimate of what an entry costs besides its text. */
const cacheEntryBytes = 200;
/** The total size of the manifests and configs that all requests may be reading at once. */
const readingBytesMax = 16 * 1024 * 1024;
/** A larger config is not read. An image with a long history has a config of tens of kilobytes. */
const configBytesMax = 512 * 1024;

interface Details {
  /** The members that fit in a list. */
  readonly listed: string;
  readonly isTruncated: boolean;
}

export function createArtifactDetails(content: ArtifactContent): ArtifactDetailsReader {
  const cache = new BoundedCache<string, Details>({
    max: cacheLimit(cacheBytesMax),
    // A character takes up to two bytes.
    sizeOf: ({ listed }, key) => cacheEntryBytes + 2 * (key.length + listed.length),
  });
  const reading = new Semaphore(readingBytesMax);
  return {
    async read(reader, artifact, view) {
      const key = `${artifact.repository}@${artifact.digest}`;
      const cached = () => {
        const details = cache.get(key);
        return details?.isTruncated === true && view === "single" ? undefined : details?.listed;
      };
      const load = async () => {
        const { members, isComplete } = await readMembers(reader, content, artifact);
        const fitting = withinListLimit(members);
        const details = { listed: fitting.join(""), isTruncated: fitting.length < members.length };
        // Unreadable content may be repaired, so its absence is not cached.
        if (isComplete) cache.set(key, details);
        return view === "list" ? details.listed : members.join("");
      };
      // Another request may fill the cache while this one waits.
      return (
        cached() ?? reading.run(artifact.bytes + configBytesMax, async () => cached() ?? load())
      );
    },
  };
}

function withinListLimit(members: readonly string[]): readonly string[] {
  let left = listedBytesMax;
  return members.filter((member) => {
    const bytes = Buffer.byteLength(member);
    if (bytes > left) return false;
    left -= bytes;
    return true;
  });
}

async function readMembers(
  reader: Reader,
  content: ArtifactContent,
  artifact: Artifact,
): Promise<{ readonly members: readonly string[]; readonly isComplete: boolean }> {
  const picked = await content.manifest(reader, artifact, (manifest) => ({
    members: manifestMembers(artifact, manifest),
    config: configOf(manifest),
    outline: modelOutlineOf(manifest),
  }));
  if (picked === null) return { members: [], isComplete: false };
  const { members, config, outline } = picked;
  // The artifact's type decides, and it is IMAGE if Ollama's manifest is too large to be recognised.
  const model = outline?.format !== "ollama" || mayBeOllamaModel(artifact) ? outline : null;
  let isComplete = true;
  const readJson = async (blob: Pick<Descriptor, "digest" | "size"> | null) => {
    if (blob === null) return null;
    const bytes = await content.blob(reader, blob);
    isComplete &&= bytes !== null;
    return bytes === null ? null : parseConfig(bytes);
  };
  const [json, options] = await Promise.all([readJson(config), readJson(model?.options ?? null)]);
  // It comes first, so that a list never omits it.
  if (model !== null) members.unshift(memberOf("model", apiModel(model, json, options)));
  if (config !== null && json !== null) {
    const attributes = model === null ? attributesIn(config.mediaType, json) : json;
    members.push(memberOf("extra_attrs", attributes));
  }
  return { members, isComplete };
}

const memberOf = (name: string, value: object) => `,"${name}":${JSON.stringify(value)}`;

function manifestMembers(artifact: Artifact, manifest: Manifest): string[] {
  const members: string[] = [];
  if (manifest.type === "index" && manifest.children.length > 0) {
    const references = manifest.children.map((child) => apiReference(artifact, child));
    members.push(memberOf("references", references));
  }
  const { annotations } = manifest;
  if (Object.keys(annotations).length > 0) members.push(memberOf("annotations", annotations));
  return members;
}

function apiReference({ repository, digest }: Artifact, child: Descriptor): ApiArtifactReference {
  const { platform, annotations, urls } = child;
  return {
    parent_id: numberOf(`${repository}@${digest}`),
    child_id: numberOf(`${repository}@${child.digest}`),
    child_digest: child.digest,
    ...(platform === null ? {} : { platform: apiPlatform(platform) }),
    ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
    ...(urls.length === 0 ? {} : { urls: [...urls] }),
  };
}

function apiPlatform({ architecture, os, osVersion, variant }: Platform) {
  return {
    architecture,
    os,
    ...(osVersion === null ? {} : { "'os.version'": osVersion }),
    ...(variant === null ? {} : { variant }),
  };
}

/** Returns null if the manifest has no JSON config of a readable size. */
function configOf(manifest: Manifest): Pick<Descriptor, "mediaType" | "digest" | "size"> | null {
  if (manifest.type === "index") return null;
  const { mediaType, digest, size } = manifest.config;
  return mediaType.endsWith("+json") && size <= configBytesMax ? { mediaType, digest, size } : null;
}

/** Returns the fields that Harbor shows of an image config, and all fields of any other config. */
function attributesIn(mediaType: string, config: JsonObject): JsonObject {
  if (mediaType !== mediaTypes.ociConfig && mediaType !== mediaTypes.dockerConfig) return config;
  const { architecture, os, created, config: runtime } = config;
  return { architecture, os, created, author: authorOf(config), config: runtimeOf(runtime) };
}

const runtimeFields = [
  "User",
  "ExposedPorts",
  "Env",
  "Entrypoint",
  "Cmd",
  "Volumes",
  "WorkingDir",
  "Labels",
  "StopSignal",
];

function runtimeOf(runtime: unknown): Readonly<Record<string, unknown>> {
  if (!isObject(runtime)) return {};
  const fields = runtimeFields.filter((field) => (runtime[field] ?? "") !== "");
  return Object.fromEntries(fields.map((field) => [field, runtime[field]]));
}

/** An image may specify its author in any of three fields. */
function authorOf(config: Readonly<Record<string, unknown>>): string {
  const runtime = isObject(config["config"]) ? config["config"] : {};
  const labels = isObject(runtime["Labels"]) ? runtime["Labels"] : {};
  const names = [
    config["author"],
    labels["org.opencontainers.image.authors"],
    labels["maintainer"],
  ];
  return names.find((name): name is string => typeof name === "string" && name !== "") ?? "";
}
