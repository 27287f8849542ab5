// The platforms that a policy copies, and the reduced index that lists only those.

import type { Result } from "@sampan/env";
import {
  type Descriptor,
  type Digest,
  type ImageIndex,
  type Platform,
  parseDigest,
} from "@sampan/oci/model";

/** A reduced index names the indexes that it was made from, the original first. */
const originsAnnotation = "sampan.reduced-from";
const originsMax = 8;
/** BuildKit lists an attestation in the index, with the digest of its image. */
const attestedAnnotation = "vnd.docker.reference.digest";

/** The image specification takes these from Go. With a misspelt one, a policy would copy no image. */
const systems =
  "aix android darwin dragonfly freebsd illumos ios js linux netbsd openbsd plan9 solaris " +
  "wasi wasip1 wasip2 windows zos";
const architectures =
  "386 amd64 arm arm64 loong64 mips mips64 mips64le mipsle ppc64 ppc64le riscv64 s390x wasm wasm32";

const aliases = new Map([
  ["x86_64", "amd64"],
  ["x86-64", "amd64"],
  ["aarch64", "arm64"],
  ["i386", "386"],
]);
/** The variant of an image that states none, as in containerd. */
const defaultVariants = new Map([
  ["amd64", "v1"],
  ["arm64", "v8"],
  ["arm", "v7"],
]);

/** Returns the distinct platforms in their usual spelling. The error is a message. */
export function parsePlatforms(given: readonly string[]): Result<string[], string> {
  const platforms = new Set<string>();
  for (const text of given) {
    const [, os, architecture = "", variant = ""] =
      /^([a-z\d]+)\/([\w-]+)(\/[\w.]+)?$/.exec(text.trim().toLowerCase()) ?? [];
    const usual = aliases.get(architecture) ?? architecture;
    if (!systems.split(" ").includes(os ?? "") || !architectures.split(" ").includes(usual)) {
      const expected = "OS/ARCHITECTURE[/VARIANT], such as linux/amd64 or linux/arm/v7";
      return { ok: false, error: `invalid platform ${JSON.stringify(text)}: expected ${expected}` };
    }
    platforms.add(`${os}/${usual}${variant}`);
  }
  return { ok: true, value: [...platforms].sort() };
}

type Named = Pick<Platform, "os" | "architecture" | "variant">;

/** Charts, signatures and attestations are for no platform, so no choice leaves them out. */
export function isSpecific(platform: Named | null): platform is Named {
  return platform !== null && !["", "unknown"].includes(platform.architecture);
}

/** A platform without a variant chooses all variants. */
export function isChosen(own: Named, platforms: readonly string[]): boolean {
  const architecture = aliases.get(own.architecture) ?? own.architecture;
  const name = `${own.os}/${architecture}`;
  return (
    platforms.includes(name) ||
    platforms.includes(`${name}/${own.variant || defaultVariants.get(architecture)}`)
  );
}

export function chosenChildren(
  { children }: ImageIndex,
  platforms: readonly string[],
): Descriptor[] {
  const kept = children.filter(
    ({ platform }) => !isSpecific(platform) || isChosen(platform, platforms),
  );
  const dropped = new Set<string | undefined>(children.map(({ digest }) => digest));
  for (const { digest } of kept) dropped.delete(digest);
  return kept.filter(({ annotations }) => !dropped.has(annotations[attestedAnnotation]));
}

export function originsOf({ annotations }: Pick<ImageIndex, "annotations">): Digest[] {
  const texts = annotations[originsAnnotation]?.split(",", originsMax) ?? [];
  return texts
    .map((text) => parseDigest(text))
    .flatMap((digest) => (digest.ok ? digest.value : []));
}

/** The same index and children always give the same bytes, so a repeated run finds its copy. */
export function reduceIndex(
  { bytes, digest }: { readonly bytes: Uint8Array; readonly digest: Digest },
  index: ImageIndex,
  children: readonly Descriptor[],
): Uint8Array {
  const json = JSON.parse(new TextDecoder().decode(bytes)) as { manifests: unknown[] };
  const kept = new Set<Descriptor | undefined>(children);
  const manifests = json.manifests.filter((_, at) => kept.has(index.children[at]));
  const annotations = {
    ...index.annotations,
    [originsAnnotation]: [...originsOf(index), digest].join(","),
  };
  return Buffer.from(JSON.stringify({ ...json, manifests, annotations }));
}
