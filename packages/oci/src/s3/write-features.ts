// Optional features of a write that some S3-compatible services reject: CRC32 checksums (Google Cloud
// Storage) and `If-None-Match` (Aliyun OSS). A rejected write is repeated with fewer features, and
// a feature stays off once a write has succeeded without it.
//
// Neither fallback loses safety: `Content-MD5` replaces the checksum, and the blob store's claims protect
// a blob from being overwritten.

import type { Log } from "@sampan/env";
import { mayRejectFeature } from "./errors.ts";

/** `auto` uses the feature unless the service rejects it. */
export type FeatureMode = "auto" | "on" | "off";

export type Feature = "conditionalWrites" | "checksums";

export class WriteFeatures {
  readonly #log: Log;
  readonly #modes: Record<Feature, FeatureMode>;

  constructor(log: Log, modes: Readonly<Record<Feature, FeatureMode>>) {
    this.#log = log;
    this.#modes = { ...modes };
  }

  /** Calls `write` with those of the `wanted` features that the service accepts. */
  async write<T>(
    wanted: readonly Feature[],
    write: (enabled: readonly Feature[]) => Promise<T>,
  ): Promise<T> {
    const enabled = wanted.filter((feature) => this.#modes[feature] !== "off");
    const optional = enabled.filter((feature) => this.#modes[feature] === "auto");
    const omissions = [[], ...optional.map((feature) => [feature])];
    if (optional.length > 1) omissions.push(optional);
    let rejection: unknown;
    for (const omitted of omissions) {
      try {
        const result = await write(enabled.filter((feature) => !omitted.includes(feature)));
        for (const feature of omitted) this.#disable(feature);
        return result;
      } catch (error) {
        if (!mayRejectFeature(error)) throw error;
        rejection ??= error;
      }
    }
    throw rejection;
  }

  #disable(feature: Feature): void {
    if (this.#modes[feature] === "off") return;
    this.#modes[feature] = "off";
    this.#log.info("the S3 service rejects an optional feature; writing without it", { feature });
  }
}
