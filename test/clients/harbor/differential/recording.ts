// Harbor's responses to the sequence, one on each line.

import { readFile, writeFile } from "node:fs/promises";
import type { Transcript } from "./session.ts";

// The client suite runs from test/dist, and the tests from the source.
const file = new URL("recording.jsonl", import.meta.url.replace("/test/dist/", "/test/"));

export async function readRecording(): Promise<Transcript> {
  const lines = (await readFile(file, "utf8")).trimEnd().split("\n");
  return Object.fromEntries(lines.map((line) => JSON.parse(line)));
}

export function writeRecording(transcript: Transcript): Promise<void> {
  return writeFile(
    file,
    Object.entries(transcript).map((entry) => `${JSON.stringify(entry)}\n`),
  );
}
