// Reads a configuration file, and the secrets that it refers to.

import { createReadStream } from "node:fs";
import { dirname, resolve } from "node:path";
import { err, errorMessage, ok, type Result } from "@sampan/env";
import { decodeText, parseSecret } from "@sampan/env/parse";
import {
  documentBytesMax,
  type LineProblem,
  type ParsedDocument,
  parseDocument,
  problemsMax,
  secretsIn,
} from "@sampan/state";
import { CommandFailure } from "../failure.ts";
import { readAll } from "../input.ts";
import { printable } from "../output.ts";
import type { Terminal } from "../terminal.ts";

const secretBytesMax = 16 * 1024;
const problemsShownMax = 50;

/** A secret that cannot be read is an error only if a change needs it, so the plan reports it. */
export async function readDocumentFile(terminal: Terminal, file: string): Promise<ParsedDocument> {
  const text =
    file === "-"
      ? ok(await terminal.readInput(documentBytesMax))
      : await readText(file, documentBytesMax);
  if (!text.ok) throw new CommandFailure(`${file} ${text.error}`, 2);
  const parsed = await parseDocument(text.value);
  if (!parsed.ok) throw invalidDocument(file, parsed.error);
  for (const { secret } of secretsIn(parsed.value.document)) {
    const { source } = secret;
    const [name, given] =
      "env" in source
        ? [`the variable ${source.env}`, readVariable(terminal, source.env)]
        : [
            `the file ${source.file}`,
            await readText(resolve(dirname(file), source.file), secretBytesMax),
          ];
    const value = given.ok ? parseSecret(given.value) : given;
    if (value.ok) secret.fill(value.value);
    else secret.error = `${name} ${value.error}`;
  }
  return parsed.value;
}

function readVariable({ environment }: Terminal, name: string): Result<string, string> {
  const value = environment[name];
  return typeof value === "string" ? ok(value) : err("is not set");
}

async function readText(path: string, bytesMax: number): Promise<Result<string, string>> {
  try {
    return decodeText(await readAll(createReadStream(path), "it", bytesMax));
  } catch (error) {
    return err(`cannot be read: ${errorMessage(error)}`);
  }
}

export function invalidDocument(file: string, problems: readonly LineProblem[]): CommandFailure {
  const lines = problems
    .toSorted((a, b) => a.line - b.line)
    .slice(0, problemsShownMax)
    .map(({ line, message }) =>
      printable(`${file === "-" ? "standard input" : file}, line ${line}: ${message}`),
    );
  const more = problems.length - lines.length;
  if (more > 0) lines.push(`and ${problems.length >= problemsMax ? "at least " : ""}${more} more`);
  return new CommandFailure([...lines, "nothing was changed"].join("\n"), 2);
}
