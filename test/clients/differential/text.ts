// The text form of steps, for reports and for the recording. Messages are JSON with these strings:
//
//   "~a"      a key: the script's prefix, then a       "@3.7"   a timestamp: 3 ms and 7 ticks
//   "x*300"   300 times the byte                       "@max"   the largest timestamp
//   "5n"      a 64-bit number                          "@safe"  the GC safe point

import { composeTimestamp, timestampMax } from "@sampan/kv/core";
import { type Action, epoch, isTimestamp, mapScalars, type Step, safePoint } from "./script.ts";

/** Any other field that JSON shows as a string has bytes or a number. */
const textFields = new Set(["abort", "cf", "error", "regionError", "retryable"]);
const oneMs = composeTimestamp(1, 0);

export function show(value: unknown, prefix: Buffer): string {
  return JSON.stringify(
    mapScalars(value, (scalar) => showScalar(scalar, prefix.toString("latin1"))),
  );
}

export function showStep({ action, request, response }: Step, prefix: Buffer): string {
  return `${action} ${show(request, prefix)}\n  -> ${show(response, prefix)}`;
}

export function parseStep(text: string, prefix: Buffer): Step {
  const [, action, request, response] = /^(\w+) (.*)\n {2}-> (.*)$/.exec(text) ?? [];
  if (request === undefined || response === undefined) throw new Error(`not a step: ${text}`);
  const parse = (json: string) =>
    mapScalars(JSON.parse(json), (scalar, field) =>
      typeof scalar !== "string" || textFields.has(field) ? scalar : parseScalar(scalar, prefix),
    );
  return { action: action as Action, request: parse(request), response: parse(response) };
}

function showScalar(value: unknown, prefix: string): unknown {
  if (value === timestampMax) return "@max";
  if (value === safePoint) return "@safe";
  if (isTimestamp(value, epoch)) return `@${(value - epoch) / oneMs}.${(value - epoch) % oneMs}`;
  if (typeof value === "bigint") return `${value}n`;
  if (!(value instanceof Uint8Array)) return value;
  const text = Buffer.from(value).toString("latin1");
  if (text.startsWith(prefix)) return `~${text.slice(prefix.length)}`;
  return /^(.)\1{9,}$/.test(text) ? `${text[0]}*${text.length}` : text;
}

function parseScalar(text: string, prefix: Buffer): unknown {
  if (text === "@max") return timestampMax;
  if (text === "@safe") return safePoint;
  const [, ms, ticks] = /^@(-?\d+)\.(-?\d+)$/.exec(text) ?? [];
  if (ms !== undefined && ticks !== undefined) return epoch + BigInt(ms) * oneMs + BigInt(ticks);
  if (/^-?\d+n$/.test(text)) return BigInt(text.slice(0, -1));
  if (text.startsWith("~")) return Buffer.concat([prefix, Buffer.from(text.slice(1), "latin1")]);
  const [, byte, count] = /^(.)\*(\d+)$/.exec(text) ?? [];
  return Buffer.from(byte?.repeat(Number(count)) ?? text, "latin1");
}
