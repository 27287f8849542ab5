// Manifest content and outlines (the digests that a manifest references). Both are shared by all
// repositories that link the manifest.
//
//   content   version ‖ state ‖ form ‖ bytes of the manifest (form 0) | location (form 1)
//   outline   version ‖ 0 | 1 subject | 2 (a signature without subject) ‖ count, blobs ‖ count, children
//             ‖ count, optional blobs (only if there are any)

import type { Digest, Manifest } from "@sampan/oci/model";
import { optionalBlobs, requiredBlobs, requiredManifests } from "@sampan/oci/model";
import {
  type BlobLocation,
  digest,
  RecordReader,
  type RecordState,
  RecordWriter,
  readState,
  table,
  writeState,
} from "../../base/index.ts";
import { namedByUsers, pushOrDelete } from "../references.ts";

const contentVersion = 1;
const outlineVersion = 1;

const formInline = 0;
const formLocation = 1;

export type ManifestContent =
  | { readonly type: "inline"; readonly bytes: Uint8Array }
  | { readonly type: "location"; readonly location: BlobLocation };

export interface ContentRecord {
  readonly state: RecordState;
  readonly content: ManifestContent;
}

export const manifestContents = table({
  prefix: "Sc",
  key: digest,
  value: { encode: encodeContent, decode: decodeContent },
  name: namedByUsers("the content of", "content"),
  repair: pushOrDelete,
});

function encodeContent(record: ContentRecord): Uint8Array {
  const writer = new RecordWriter(contentVersion);
  writeState(writer, record.state);
  if (record.content.type === "inline") {
    writer.u8(formInline);
    writer.raw(record.content.bytes);
  } else {
    writer.u8(formLocation);
    writer.text(record.content.location);
  }
  return writer.finish();
}

/** The bytes are a view of `bytes`. Hot path. */
function decodeContent(bytes: Uint8Array): ContentRecord {
  const reader = new RecordReader(bytes, contentVersion);
  const state = readState(reader);
  const content: ManifestContent =
    reader.u8() === formInline
      ? { type: "inline", bytes: reader.rest() }
      : { type: "location", location: reader.text() as BlobLocation };
  return { state, content };
}

/** The digests that a manifest references, stored so that it need not be parsed again. */
export interface Outline {
  readonly subject: Digest | null;
  /** True if the manifest has a subject or is a legacy cosign signature. */
  readonly isAccessory: boolean;
  /** Config and layers, each once; foreign layers are not among them. */
  readonly blobs: readonly Digest[];
  /** Children of an index, each once. */
  readonly children: readonly Digest[];
  /** See optional-blobs.ts; absent if there are none. Those of an index are also among `children`. */
  readonly optionalBlobs?: readonly Digest[];
}

export const manifestOutlines = table({
  prefix: "Sg",
  key: digest,
  value: { encode: encodeOutline, decode: decodeOutline },
  name: namedByUsers("the references of", "content"),
  repair: pushOrDelete,
});

export function outlineOf(manifest: Manifest): Outline {
  const subject = manifest.subject?.digest ?? null;
  const blobs = new Set(requiredBlobs(manifest).map(({ digest }) => digest));
  const listed = new Set(optionalBlobs(manifest).map(({ digest }) => digest));
  const optional = [...listed].filter((digest) => !blobs.has(digest));
  const outline = {
    subject,
    isAccessory: subject !== null || isSignature(manifest),
    blobs: [...blobs],
    children: [...new Set(requiredManifests(manifest).map((descriptor) => descriptor.digest))],
  };
  return optional.length === 0 ? outline : { ...outline, optionalBlobs: optional };
}

/**
 * A legacy cosign signature names its subject only in its tag, `sha256-….sig`. It is recognised by
 * its layer type, which has no other use.
 */
function isSignature(manifest: Manifest): boolean {
  return manifest.type === "image" && manifest.layers.some(isSignatureLayer);
}

function isSignatureLayer({ mediaType }: { readonly mediaType: string }): boolean {
  return mediaType === "application/vnd.dev.cosign.simplesigning.v1+json";
}

const aboutNothing = 0;
const aboutSubject = 1;
const aboutTag = 2;

function encodeOutline(outline: Outline): Uint8Array {
  const writer = new RecordWriter(outlineVersion);
  if (outline.subject === null) {
    writer.u8(outline.isAccessory ? aboutTag : aboutNothing);
  } else {
    writer.u8(aboutSubject);
    writer.digest(outline.subject);
  }
  writer.varint(outline.blobs.length);
  for (const digest of outline.blobs) writer.digest(digest);
  writer.varint(outline.children.length);
  for (const digest of outline.children) writer.digest(digest);
  if (outline.optionalBlobs !== undefined) {
    writer.varint(outline.optionalBlobs.length);
    for (const digest of outline.optionalBlobs) writer.digest(digest);
  }
  return writer.finish();
}

function decodeOutline(bytes: Uint8Array): Outline {
  const reader = new RecordReader(bytes, outlineVersion);
  const about = reader.u8();
  const subject = about === aboutSubject ? reader.digest() : null;
  const blobs = readDigests(reader);
  const children = readDigests(reader);
  const outline = { subject, isAccessory: about !== aboutNothing, blobs, children };
  return reader.done ? outline : { ...outline, optionalBlobs: readDigests(reader) };
}

function readDigests(reader: RecordReader): Digest[] {
  return reader.list(() => reader.digest());
}
