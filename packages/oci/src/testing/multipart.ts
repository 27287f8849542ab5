// Reads a multipart/byteranges body as a client does: by its boundary, whatever the parts' headers say.

import assert from "node:assert/strict";
import { parseContentRange } from "../model/index.ts";

/** Asserts that each part has the bytes of `content` that it names, and returns the ranges as in `Range`. */
export function checkParts(contentType: unknown, body: Buffer, content: Uint8Array): string {
  const [, boundary] =
    /^multipart\/byteranges; boundary=(\w{1,70})$/.exec(String(contentType)) ?? [];
  assert.ok(boundary !== undefined, `${contentType} is not multipart`);
  const [preamble, ...parts] = `\r\n${body.toString("latin1")}`.split(`\r\n--${boundary}`);
  assert.deepEqual([preamble, parts.pop()], ["", "--\r\n"]);
  const ranges = parts.map((part) => {
    const headEnd = part.indexOf("\r\n\r\n");
    const range = parseContentRange(
      /^Content-Range: (.*)$/m.exec(part.slice(0, headEnd))?.[1] ?? "",
    );
    assert.ok(range.ok && range.value.size === content.length, part.slice(0, headEnd));
    const { start, end } = range.value;
    const bytes = Buffer.from(part.slice(headEnd + 4), "latin1");
    assert.ok(bytes.equals(content.subarray(start, end)), `wrong bytes from ${start} to ${end}`);
    return `${start}-${end - 1}`;
  });
  return ranges.join(",");
}

/** Returns `count` ranges of `bytes` each, which start `step` apart, as in `Range`. */
export function spacedRanges(count: number, bytes: number, step: number): string {
  return Array.from({ length: count }, (_, at) => `${at * step}-${at * step + bytes - 1}`).join(
    ",",
  );
}
