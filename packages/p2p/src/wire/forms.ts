// The layout of a message, and the fields that several groups of messages share. A group in its own
// file exports a union of messages for messages.ts and a `Forms` table for codec.ts. It must not
// import those two files.
//
// Type numbers: 1-63 links and blobs, 64-79 files, 80-95 preheat and recorded starts, 112-127 logins,
// 128-129 referrers, 200-219 keys, 220-223 roll-outs, 224-225 deltas, 240 running images,
// 244-247 blocks.

import { bytes, type Field, type Fields, record, text, u32 } from "./fields.ts";

/** Chosen by the requester and repeated in the response. */
export type RequestNumber = number;

export interface Form<OfMessage> {
  readonly number: number;
  readonly fields: Field<Omit<OfMessage, "type">>;
}

/** The layout of each message in a group, by type. */
export type Forms<Group extends { readonly type: string }> = {
  readonly [Type in Group["type"]]: Form<Extract<Group, { type: Type }>>;
};

export function form<OfMessage>(
  number: number,
  fields: Fields<Omit<OfMessage, "type">>,
): Form<OfMessage> {
  return { number, fields: record(fields) };
}

/**
 * A request's headers, other than `Range`, have at most 16 KiB. In UTF-8, a header byte takes up to two
 * bytes, and an invalid byte in a decoded login takes three.
 */
export const headerBytesMax = 3 * 16 * 1024;
export const nameBytesMax = 512;

export const channel = u32;
export const request = u32;
export const ticket = bytes(512);
export const credential = text(headerBytesMax);
export const pem = text(16 * 1024);
