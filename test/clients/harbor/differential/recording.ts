// Harbor's responses to the sequence, one on each line.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../../../harness/root.ts";
import type { Transcript } from "./session.ts";

const file = join(root, "test/clients/harbor/differential/recording.jsonl");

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
