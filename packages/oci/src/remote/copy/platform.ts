// Parses platform names and selects the matching image of an index (OCI image-spec,
// image-index.md).

import { endianness } from "node:os";
import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import type { Descriptor, ImageIndex } from "../../model/index.ts";

export interface PlatformChoice {
  readonly os: string;
  readonly architecture: string;
  /** Null matches any variant. */
  readonly variant: string | null;
}

/** `linux/arm64` or `linux/arm/v7`. */
export function parsePlatform(text: string): Result<PlatformChoice, "platform-invalid"> {
  const match = /^([a-z0-9_.-]+)\/([a-z0-9_.-]+)(?:\/([a-z0-9_.-]+))?$/.exec(text);
  const [, os, architecture, variant = null] = match ?? [];
  if (os === undefined || architecture === undefined) return err("platform-invalid");
  return ok({ os, architecture, variant });
}

export function formatPlatform({ os, architecture, variant }: PlatformChoice): string {
  return [os, architecture, ...(variant === null ? [] : [variant])].join("/");
}

export function isPlatform(own: PlatformChoice, wanted: PlatformChoice): boolean {
  if (own.os !== wanted.os || own.architecture !== wanted.architecture) return false;
  return wanted.variant === null || own.variant === wanted.variant;
}

/** If no variant is requested, prefers an image without one. Otherwise the first match wins. */
export function choosePlatform(index: ImageIndex, wanted: PlatformChoice): Descriptor | null {
  const fits = index.children.filter(({ platform }) => {
    return platform !== null && isPlatform(platform, wanted);
  });
  return fits.find(({ platform }) => platform?.variant === wanted.variant) ?? fits[0] ?? null;
}

/** Returns the distinct platforms in index order. */
export function platformsOf(index: ImageIndex): string[] {
  const names = index.children.flatMap(({ platform }) => {
    return platform === null ? [] : [formatPlatform(platform)];
  });
  return [...new Set(names)];
}

/** Returns the platform from an image config, or null if it has none or cannot be parsed. */
export function platformOfConfig(bytes: Uint8Array): PlatformChoice | null {
  const { os, architecture, variant } = tryParseJsonObject(Buffer.from(bytes).toString()) ?? {};
  if (typeof os !== "string" || typeof architecture !== "string") return null;
  return { os, architecture, variant: typeof variant === "string" ? variant : null };
}

/** Node's names for architectures, where they differ from those of the OCI image specification. */
const architectures: Readonly<Record<string, string>> = {
  x64: "amd64",
  ia32: "386",
  ppc64: endianness() === "LE" ? "ppc64le" : "ppc64",
};

/** Containers on macOS run in a Linux virtual machine. */
export function ownPlatform(): PlatformChoice {
  const architecture = architectures[process.arch] ?? process.arch;
  const os = process.platform === "win32" ? "windows" : "linux";
  return { os, architecture, variant: architecture === "arm" ? "v7" : null };
}
