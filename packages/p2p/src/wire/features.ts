// The protocol version and the options, and how two nodes agree on them.
//
// A node closes the link on a frame that it does not know, so nothing new or optional may be sent
// before the peer has announced it. Each side sends a `features` frame before its hello. The frame is
// a list of names, of which unknown ones are ignored.

/** A release that adds a message raises this number, and lists the feature in `firstVersions`. */
export const protocolVersion = 7;
/** The version of release 0.6.0. Older nodes are refused. */
export const protocolVersionMin = 6;

/** The version that introduced each feature. Delete an entry when `protocolVersionMin` reaches it. */
const firstVersions = {
  /** Nodes pass on that a tag has moved, and `manifest-found` says whether it comes from records. */
  "moved-tags": 7,
  /** Agents ask for deltas, and `pull-report` has the bytes that those have saved. */
  deltas: 7,
  /** Agents report the running containers of their nodes. */
  running: 7,
  /** Agents take and confirm the lists of blocked images. */
  blocks: 7,
  /** `pull-report` can have the cause `preheat-stopped`. */
  "stopped-preheats": 7,
  /** `find-file` asks for the content of a small file, and `file-found` has it. */
  "small-files": 7,
  /** `find` has the size that the image's manifest gives. */
  "expected-size": 7,
} as const;

/** The compression formats for pieces, best first. A node of release 0.6.0 may have only Brotli. */
export const codecs = ["zstd", "brotli"] as const;
export type Codec = (typeof codecs)[number];

/** What depends on a node's settings or platform. `data-streams` needs the transfer addon. */
export type LinkOption = Codec | "data-streams";
export type Feature = LinkOption | keyof typeof firstVersions;

/** What a node announces in its `features` frame. */
export interface Capabilities {
  readonly protocol: number;
  readonly options: readonly LinkOption[];
  /** True for a peer that lasts only as long as one `dfget`. */
  readonly isTemporary: boolean;
}

/**
 * Release 0.6.0 announces these names instead of a version, and tests for each of them. It takes a
 * node without `preheat` for a temporary peer. No earlier release has `roll-outs`. Without
 * `preheat-remove`, it sends no removal.
 */
const version6Names = `
  files segments layer-segments requests runs long-runs neighbours preheat want find-part
  find-image pull-queue share-permissions piece-list passed-through preheat-manifest preheat-pull
  startup pull-reports referrers upstreams signed-digest trace offline-logins
  delayed refusal-cause source-waits runtime-store division standby condition renewal clock
  rotation image-suspended login-required overdue-pulls roll-outs
`
  .trim()
  .split(/\s+/);

const versionPattern = /^protocol-(\d{1,5})$/;

/** Returns the options of a node with these settings. */
export function optionsOf(settings: {
  readonly peerCompression: boolean;
  readonly hasDataStreams?: boolean;
}): readonly LinkOption[] {
  const usable = settings.peerCompression ? codecs : [];
  return settings.hasDataStreams ? [...usable, "data-streams"] : usable;
}

/** Returns the content of a node's `features` frame. */
export function namesOf({ protocol, options, isTemporary }: Capabilities): string[] {
  const names = [`protocol-${protocol}`, ...options, ...version6Names];
  return isTemporary ? ["temporary", ...names.filter((name) => name !== "preheat")] : names;
}

/** Reads a peer's `features` frame. The version of a release before 0.6.0 is 0. */
export function capabilitiesOf(names: readonly string[]): Capabilities {
  const options = [...codecs, "data-streams" as const].filter((name) => names.includes(name));
  const [version] = names.flatMap((name) => versionPattern.exec(name)?.[1] ?? []);
  if (version !== undefined)
    return { protocol: Number(version), options, isTemporary: names.includes("temporary") };
  const protocol = names.includes("roll-outs") ? 6 : 0;
  return { protocol, options, isTemporary: !names.includes("preheat") };
}

/** Returns the features that two nodes may use with each other. */
export function sharedFeatures(own: Capabilities, peer: Capabilities): ReadonlySet<string> {
  const protocol = Math.min(own.protocol, peer.protocol);
  const gated = Object.entries(firstVersions).filter(([, first]) => first <= protocol);
  const options = own.options.filter((option) => peer.options.includes(option));
  return new Set([...gated.map(([feature]) => feature), ...options]);
}

/** The ALPN name of a link. Release 0.6.0 accepts a `features` frame only after it. */
export const linkProtocol = "sampan-p2p/1";

/** Limits of a `features` frame. */
export const featuresMax = 256;
export const featureNameBytesMax = 64;
