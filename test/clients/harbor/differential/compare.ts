// Compares two transcripts. Sampan may send more fields than Harbor, but no fewer and no other values.

import { intended } from "./intended.ts";
import type { Transcript } from "./session.ts";

/** Returns the differences that are not intended, and the intended ones that did not occur. */
export function compare(harbor: Transcript, sampan: Transcript) {
  const requests = Object.keys({ ...harbor, ...sampan });
  const found = requests.flatMap((it) => [...differences(harbor[it], sampan[it], `${it} `)]);
  return {
    unexpected: found.filter((line) => !intended.some(([pattern]) => pattern.test(line))),
    outdated: intended.filter(([pattern]) => !found.some((line) => pattern.test(line))),
  };
}

function* differences(harbor: unknown, sampan: unknown, path: string): Generator<string> {
  // Harbor leaves some times at zero that Sampan knows.
  const isKnownTime = harbor === "zero time" && sampan === "time" && !path.endsWith("pull_time");
  // Go sends either null or [] for an empty list.
  const isList = harbor === null && Array.isArray(sampan) && sampan.length === 0;
  if (harbor === sampan || isKnownTime || isList) return;
  if (isObject(harbor) && isObject(sampan) && harbor["length"] === sampan["length"]) {
    const keys =
      path.endsWith(" ") && harbor["status"] !== sampan["status"]
        ? ["status"]
        : Object.keys(harbor);
    for (const key of keys) yield* differences(harbor[key], sampan[key], `${path}.${key}`);
  } else {
    yield `${path}: Harbor ${excerpt(harbor)}, Sampan ${excerpt(sampan)}`;
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

function excerpt(value: unknown): string {
  return JSON.stringify(value)?.slice(0, 200) ?? "nothing";
}
