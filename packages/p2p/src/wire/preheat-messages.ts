// The messages of a preheat, with type numbers 80 to 89. A supernode sends a task to an
// agent or to another supernode, which reports its progress until the task ends.

import type { Digest } from "@sampan/oci/model";
import { digest, flag, list, record, text, truncatedText, u48 } from "./fields.ts";
import { type Forms, form } from "./forms.ts";

interface ImageFields {
  readonly job: number;
  readonly registry: string;
  readonly repository: string;
  /** The manifest or index. */
  readonly digest: Digest;
  /** An Authorization header, or empty. Never logged. */
  readonly credential: string;
  /** Platform names or `all`. If empty, the receiver chooses. */
  readonly platforms: readonly string[];
}

export type PreheatMessage =
  /** Starts a task. If the task is already running, this only replaces its credential. */
  | ({ readonly type: "preheat-image" } & ImageFields)
  /** The same, and the container runtime then pulls the tag, or the digest if the tag is empty. */
  | ({ readonly type: "preheat-pull"; readonly tag: string } & ImageFields)
  /** Like `preheat-image`, but loads only what a start reads. */
  | ({ readonly type: "preheat-startup" } & ImageFields)
  | {
      readonly type: "preheat-file";
      readonly job: number;
      /** The URL and the headers may contain credentials. */
      readonly url: string;
      readonly headers: readonly { readonly name: string; readonly value: string }[];
      readonly filteredQueryParams: readonly string[];
    }
  | { readonly type: "preheat-cancel"; readonly job: number }
  /** Sent every second, so that it also serves as a keepalive. */
  | {
      readonly type: "preheat-progress";
      readonly job: number;
      readonly bytesDone: number;
      readonly bytesTotal: number;
    }
  | {
      readonly type: "preheat-done";
      readonly job: number;
      /** True if the task does not apply to this node. `error` then gives the reason. */
      readonly skipped: boolean;
      /** Empty on success. */
      readonly error: string;
    };

/** Senders must check these limits, because encoding a longer field fails an assertion. */
export const preheatLimits = {
  nameBytesMax: 256,
  /** Applies to a URL, a credential and all headers together. */
  textBytesMax: 16 * 1024,
  itemsMax: 64,
} as const;

const job = u48;
const name = text(preheatLimits.nameBytesMax);
const value = text(preheatLimits.textBytesMax);
const names = list(name, preheatLimits.itemsMax);
const image = {
  job,
  registry: name,
  repository: name,
  digest,
  credential: value,
  platforms: names,
};

export const preheatForms: Forms<PreheatMessage> = {
  "preheat-image": form(80, image),
  "preheat-file": form(81, {
    job,
    url: value,
    headers: list(record({ name, value }), preheatLimits.itemsMax),
    filteredQueryParams: names,
  }),
  "preheat-cancel": form(82, { job }),
  "preheat-progress": form(83, { job, bytesDone: u48, bytesTotal: u48 }),
  "preheat-done": form(84, { job, skipped: flag, error: truncatedText(512) }),
  "preheat-pull": form(85, { ...image, tag: name }),
  "preheat-startup": form(86, image),
};
