// Parses the JSON config of an artifact, which can be any bytes that a client pushed.

import { tryParseJsonObject } from "@sampan/env/parse";

export type JsonObject = Readonly<Record<string, unknown>>;

/** Deeper nesting overflows the stack of `JSON.stringify`, or of the client's parser. */
const depthMax = 64;

/** Returns null if the bytes are not a JSON object or are nested too deeply. */
export function parseConfig(bytes: Uint8Array): JsonObject | null {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("utf8");
  return isTooDeep(text) ? null : tryParseJsonObject(text);
}

function isTooDeep(text: string): boolean {
  let depth = 0;
  let isInString = false;
  for (let index = 0; index < text.length && depth <= depthMax; index += 1) {
    const char = text[index];
    if (char === '"') isInString = !isInString;
    else if (isInString) index += char === "\\" ? 1 : 0;
    else if (char === "{" || char === "[") depth += 1;
    else if (char === "}" || char === "]") depth -= 1;
  }
  return depth > depthMax;
}
