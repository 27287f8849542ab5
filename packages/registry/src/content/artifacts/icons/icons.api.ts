// The route that returns the picture for the `icon` digest of an artifact.

import { crc32, deflateSync } from "node:zlib";
import { failed, reply, route } from "../../../access/index.ts";
import { pathParams } from "../../../base/index.ts";
import { findIcon, type Icon } from "./icons.core.ts";

const iconParams = pathParams({ digest: { type: "string", maxLength: 255 } });

const iconSchema = {
  type: "object",
  required: ["content-type", "content"],
  properties: { "content-type": { type: "string" }, content: { type: "string" } },
} as const;

export const iconRoutes = [
  route({
    operation: "getIcon",
    method: "GET",
    path: "/api/v2.0/icons/:digest",
    access: "anyone",
    schema: { params: iconParams, reply: iconSchema },
    async handle(_context, { params }) {
      const icon = findIcon(params.digest);
      if (icon === null) return failed("not-found", `icon ${params.digest} not found`);
      return reply(200, { "content-type": "image/png", content: pngOf(icon).toString("base64") });
    },
  }),
];

/** The size of Harbor's icons, in pixels. */
const size = 50;
const margin = 10;
const scale = 6;

/** Encodes the icon as a PNG with a palette of two colours and one byte per pixel. */
function pngOf({ letter, colour }: Icon): Buffer {
  const rows = letter.split(" ");
  const cell = (position: number) => Math.floor((position - margin) / scale);
  // Each line starts with its filter type, 0.
  const lines = Buffer.alloc((size + 1) * size);
  for (let y = 0; y < size; y++) {
    for (let x = 0; x < size; x++) {
      if (rows[cell(y)]?.[cell(x)] === "#") lines[y * (size + 1) + 1 + x] = 1;
    }
  }
  return Buffer.concat([
    Buffer.from("\x89PNG\r\n\x1a\n", "latin1"),
    chunk("IHDR", Buffer.from([0, 0, 0, size, 0, 0, 0, size, 8, 3, 0, 0, 0])),
    chunk("PLTE", Buffer.from(`${colour}ffffff`, "hex")),
    chunk("IDAT", deflateSync(lines)),
    chunk("IEND", Buffer.alloc(0)),
  ]);
}

function chunk(type: string, data: Buffer): Buffer {
  const bytes = Buffer.alloc(data.length + 12);
  bytes.writeUInt32BE(data.length);
  bytes.write(type, 4, "latin1");
  data.copy(bytes, 8);
  bytes.writeUInt32BE(crc32(bytes.subarray(4, -4)), bytes.length - 4);
  return bytes;
}
