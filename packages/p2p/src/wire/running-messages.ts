// The message with which an agent reports the containers of its node (ADR 0078).

import {
  containerNamesMax,
  type Digest,
  digestHex,
  type RunningImage,
  runningNameBytesMax,
} from "@sampan/oci/model";
import { digest, flag, list, record, text, trailing, u32, u48 } from "./fields.ts";
import { type Forms, form } from "./forms.ts";

/** Requires the feature `running`. One without images confirms the list. */
export interface RunningMessage {
  readonly type: "running";
  /** See `AgentReport`. */
  readonly run: number;
  readonly listing: number;
  /** If false, `images` are the changes since the last report on this link. */
  readonly isWhole: boolean;
  /** True if the next message continues this report. */
  readonly hasMore: boolean;
  readonly images: readonly RunningImage[];
  /** The `shortDigest` of every image that the runtime has. Absent if that has not changed. */
  readonly stored?: readonly number[] | undefined;
}

/** This many fit in a frame, together with `storedImagesMax`. */
export const messageImagesMax = 250;
export const storedImagesMax = 10_000;

/** Returns the first 48 bits, which are enough to show a roll-out. */
export function shortDigest(id: Digest): number {
  return Number.parseInt(digestHex(id).slice(0, 12), 16);
}

const name = text(runningNameBytesMax);
const containers = list(name, containerNamesMax);

export const runningForms: Forms<RunningMessage> = {
  running: form(240, {
    run: u32,
    listing: u48,
    isWhole: flag,
    hasMore: flag,
    images: list(record<RunningImage>({ digest, name, count: u32, containers }), messageImagesMax),
    stored: trailing(list(u48, storedImagesMax)),
  }),
};
