// Limits the PAX and GNU long-name headers of an archive. They compress a thousandfold, and a MiB of
// short PAX records takes over 0.1 s to parse, so the limits on size and entries do not bound that time.

import { assert } from "@sampan/env";
import { LayerError } from "./layer-error.ts";

/** Throws `LayerError` if `bytes`, the content of the extended headers so far, exceeds the limit. */
export function checkExtendedHeaders(bytes: number, bytesMax: number): void {
  if (bytes <= bytesMax) return;
  throw new LayerError(`the layer has over ${bytesMax} bytes of PAX and long-name headers`);
}

/**
 * Makes an extractor of tar-stream fail with `LayerError` at the limit, and ignore global PAX headers.
 * The library reports neither kind of header and has no such options, so this uses its private members.
 */
export function guardTarStream(extractor: object, bytesMax: number): void {
  const decode: unknown = Reflect.get(extractor, "_decodeLongHeader");
  assert(typeof decode === "function", "tar-stream no longer has _decodeLongHeader");
  let bytes = 0;
  Reflect.set(extractor, "_decodeLongHeader", (content: Uint8Array): void => {
    bytes += content.length;
    checkExtendedHeaders(bytes, bytesMax);
    decode.call(extractor, content);
  });
  // Container runtimes ignore global headers. tar-stream would copy one into each later PAX header.
  Object.defineProperty(extractor, "_paxGlobal", { get: () => null, set: () => {} });
}
