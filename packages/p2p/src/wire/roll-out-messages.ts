// The messages with which agents report their pulls (ADR 0071). They have no
// free text: a receipt covers the image's name, and everything else is a number, a digest or a code.

import type { Digest } from "@sampan/oci/model";
import {
  bytes,
  digest,
  type Field,
  FrameError,
  list,
  record,
  text,
  trailing,
  u16,
  u48,
} from "./fields.ts";
import { type Forms, form, nameBytesMax } from "./forms.ts";
import { imageLayersMax } from "./image-messages.ts";

/** The positions in these two lists are part of the protocol. A new entry needs a new protocol version. */
export const pullStates = ["pulling", "failed", "done"] as const;
export type PullState = (typeof pullStates)[number];

/** What a pull has mostly waited for, why it failed, or in what sense it is done. */
export const pullCauses = [
  "none",
  "network",
  "client",
  "reading-origin",
  "waiting-for-origin",
  "cache-full",
  "stalled",
  "disconnected",
  "client-stopped",
  "refused",
  "corrupt",
  "unavailable",
  "had-layers",
  "lazy",
  "preheated",
  "preheat-stopped",
] as const;
export type PullCause = (typeof pullCauses)[number];

export interface ImageName {
  readonly registry: string;
  readonly repository: string;
  /** Empty for a pull by digest. */
  readonly tag: string;
  /** The manifest or index that the reference resolved to. */
  readonly digest: Digest;
}

export interface PulledImage extends ImageName {
  /** A supernode's proof that it has served this name to an authorized client. */
  readonly receipt: Uint8Array;
}

export interface PullBytes {
  readonly fromPeers: number;
  readonly fromSupernode: number;
  readonly fromSource: number;
}

export interface SavedBytes {
  readonly total: number;
  readonly added: number;
}

export interface PullProgress {
  readonly state: PullState;
  readonly cause: PullCause;
  readonly percent: number;
  /** The bytes that the pull has moved, even from the node's own cache. */
  readonly movedBytes: number;
  readonly durationMs: number;
  /** Relative, so that the node's clock does not matter. */
  readonly startedAgoMs: number;
}

export type RollOutMessage =
  /** Goes to every supernode before the first layer is requested, since each may read some of them. */
  | { readonly type: "pull-begun"; readonly image: PulledImage; readonly blobs: readonly Digest[] }
  /** Replaces the node's earlier report on this image. */
  | ({
      readonly type: "pull-report";
      readonly image: PulledImage;
      /** The image manifests whose layers were requested, and the size of the largest of those images. */
      readonly manifests: readonly Digest[];
      readonly size: number;
      /** A supernode counts `total` if it has no report from the node, and otherwise `added`. */
      readonly total: PullBytes;
      readonly added: PullBytes;
      /** The bytes that deltas have saved, counted in the same way. Requires the feature `deltas`. */
      readonly saved?: SavedBytes | undefined;
    } & PullProgress)
  /** Cancels the node's report, because only its cache had the image and no longer does. */
  | { readonly type: "pull-withdrawn"; readonly image: PulledImage }
  /** A supernode sends this before a preheat task, which names the image only by its digest. */
  | { readonly type: "preheat-tag"; readonly image: PulledImage };

export const pullManifestsMax = 16;
export const receiptBytes = 32;
export const receipt = bytes(receiptBytes);

function oneOf<Name extends string>(names: readonly Name[]): Field<Name> {
  return {
    bytesMax: 1,
    write: (writer, value) => writer.number(names.indexOf(value), 1),
    read: (reader) => {
      const name = names[reader.number(1)];
      if (name === undefined) throw new FrameError("a code is unknown");
      return name;
    },
  };
}

const name = text(nameBytesMax);
const image = record<PulledImage>({ registry: name, repository: name, tag: name, digest, receipt });
const pullBytes = record<PullBytes>({ fromPeers: u48, fromSupernode: u48, fromSource: u48 });

export const rollOutForms: Forms<RollOutMessage> = {
  "pull-begun": form(220, { image, blobs: list(digest, imageLayersMax + 1) }),
  "pull-report": form(221, {
    image,
    manifests: list(digest, pullManifestsMax),
    size: u48,
    total: pullBytes,
    added: pullBytes,
    state: oneOf(pullStates),
    cause: oneOf(pullCauses),
    percent: u16,
    movedBytes: u48,
    durationMs: u48,
    startedAgoMs: u48,
    saved: trailing(record<SavedBytes>({ total: u48, added: u48 })),
  }),
  "preheat-tag": form(222, { image }),
  "pull-withdrawn": form(223, { image }),
};

/** Returns a text that is the same on all nodes, and differs for each name. */
export function imageKey({ registry, repository, tag, digest }: ImageName): string {
  return JSON.stringify([registry, repository, tag, digest]);
}
