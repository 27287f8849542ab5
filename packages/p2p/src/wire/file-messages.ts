// Messages about files. An error is sent as `refused`.

import type { Digest } from "@sampan/oci/model";
import {
  bytes,
  type Field,
  FrameError,
  flag,
  list,
  record,
  text,
  trailing,
  u32,
  u48,
} from "./fields.ts";
import { parseSwarmId } from "./file-id.ts";
import { type Forms, form, headerBytesMax, type RequestNumber, request, ticket } from "./forms.ts";
import { inlineFileBytesMax } from "./inline-files.ts";

export interface WireHeader {
  readonly name: string;
  readonly value: string;
}

export type FileMessage =
  /** Asks a supernode whether a caller may read a file. The URL and headers are never logged. */
  | {
      readonly type: "find-file";
      readonly request: RequestNumber;
      readonly url: string;
      readonly headers: readonly WireHeader[];
      /** The filtered query parameters that occur in the URL. */
      readonly filteredQueryParams: readonly string[];
      /** The version to download. Empty asks only for the file's description. */
      readonly version: string;
      /** Asks for a small file's content with its description. It needs the feature `small-files`. */
      readonly wantsContent?: boolean | undefined;
    }
  | {
      readonly type: "file-found";
      readonly request: RequestNumber;
      readonly id: Digest;
      readonly bytes: number;
      readonly version: string;
      readonly ranges: boolean;
      readonly headers: readonly WireHeader[];
      /** Empty unless the request named the current version, or if there are only segments. */
      readonly ticket: Uint8Array;
      /** The whole file, if the request asked for it and it has at most `inlineFileBytesMax` bytes. */
      readonly content?: Uint8Array | undefined;
    }
  /** Continues a download that `find` or `find-file` authorized. */
  | {
      readonly type: "find-segment";
      readonly request: RequestNumber;
      readonly id: Digest;
      readonly registry: string;
      readonly offset: number;
      /** The largest segment size that the agent can hold, or 0 for the whole file. */
      readonly bytesMax: number;
    }
  | {
      readonly type: "segment-found";
      readonly request: RequestNumber;
      /** The ID of the segment's own swarm. */
      readonly id: Digest;
      readonly start: number;
      readonly bytes: number;
      readonly ticket: Uint8Array;
    }
  /** A reader of segments needs nothing before `position`. */
  | {
      readonly type: "read-position";
      readonly id: Digest;
      readonly registry: string;
      readonly reader: number;
      readonly position: number;
    }
  /** The segments of a layer do not add up to its digest. */
  | { readonly type: "digest-mismatch"; readonly id: Digest; readonly registry: string };

/** Refusals of `find-segment` after which the agent authorizes again, or retries. */
export const noLeaseStatus = 410;
export const busyStatus = 429;

/** The limit on a version, in characters. */
export const versionCharsMax = 2_048;
/** The limit on the entries of each list. */
export const fileListMax = 64;

const idText = text(255);

/** A blob's digest or a file's ID. */
export const swarmId: Field<Digest> = {
  ...idText,
  read: (reader) => {
    const parsed = parseSwarmId(idText.read(reader));
    if (!parsed.ok) throw new FrameError(`a digest is malformed (${parsed.error})`);
    return parsed.value;
  },
};

const value = text(headerBytesMax);
const headers = list(record<WireHeader>({ name: value, value }), fileListMax);
const version = text(3 * versionCharsMax);

export const fileForms: Forms<FileMessage> = {
  "find-file": form(64, {
    request,
    url: value,
    headers,
    filteredQueryParams: list(value, fileListMax),
    version,
    wantsContent: trailing(flag),
  }),
  "file-found": form(65, {
    request,
    id: swarmId,
    bytes: u48,
    version,
    ranges: flag,
    headers,
    ticket,
    content: trailing(bytes(inlineFileBytesMax)),
  }),
  "find-segment": form(66, { request, id: swarmId, registry: value, offset: u48, bytesMax: u48 }),
  "segment-found": form(67, { request, id: swarmId, start: u48, bytes: u48, ticket }),
  "read-position": form(68, { id: swarmId, registry: value, reader: u32, position: u48 }),
  "digest-mismatch": form(69, { id: swarmId, registry: value }),
};
