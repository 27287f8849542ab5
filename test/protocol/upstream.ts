// The numbers and names of the fields in kvproto's and tipb's messages. upstream-fields.txt has those that
// the tests need, so that they run without the .proto files.

import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { root } from "../harness/root.ts";

/** By message and field number. A number has several names if the branches differ. */
export type UpstreamFields = Map<string, Map<number, readonly string[]>>;

const tablePath = join(root, "test/protocol/upstream-fields.txt");

interface Descriptor {
  readonly name: string;
  readonly field: readonly { readonly name: string; readonly number: number }[];
  readonly nestedType: readonly Descriptor[];
}

/** With SAMPAN_PROTO_DIRS, it reads those clones of kvproto and tipb instead of the table. */
export async function loadUpstream(names: readonly string[]): Promise<UpstreamFields> {
  const clones = process.env["SAMPAN_PROTO_DIRS"]?.split(delimiter);
  if (clones === undefined) return parseTable(readFileSync(tablePath, "utf8"));
  const all = await readClones(clones);
  if (process.env["SAMPAN_REWRITE"] === "1") writeFileSync(tablePath, renderTable(all, names));
  return all;
}

function parseTable(text: string): UpstreamFields {
  const table: UpstreamFields = new Map();
  for (const line of text.trimEnd().split("\n")) {
    const [message = "", ...fields] = line.split(" ");
    const entries = fields.map((field) => {
      const [number, ...names] = field.split(":");
      return [Number(number), names] as const;
    });
    table.set(message, new Map(entries));
  }
  return table;
}

function renderTable(all: UpstreamFields, names: readonly string[]): string {
  const lines = names.toSorted().flatMap((name) => {
    const fields = all.get(name);
    if (fields === undefined) return [];
    const words = [...fields].sort(([a], [b]) => a - b).map((field) => field.flat().join(":"));
    return `${[name, ...words].join(" ")}\n`;
  });
  return lines.join("");
}

async function readClones(clones: readonly string[]): Promise<UpstreamFields> {
  const { loadSync } = await import("@grpc/proto-loader");
  const all: UpstreamFields = new Map();
  const add = (message: string, { field, nestedType }: Descriptor): void => {
    const fields = all.get(message) ?? new Map<number, readonly string[]>();
    all.set(message, fields);
    for (const { name, number } of field)
      fields.set(number, [...new Set([...(fields.get(number) ?? []), name])]);
    for (const nested of nestedType) add(`${message}.${nested.name}`, nested);
  };
  for (const clone of clones) {
    const includeDirs = ["proto", "include"].map((name) => join(clone, name)).filter(existsSync);
    const files = readdirSync(join(clone, "proto")).filter((name) => name.endsWith(".proto"));
    const definitions = loadSync(files, { includeDirs, keepCase: true });
    for (const [name, { format, type }] of Object.entries(definitions))
      if (format === "Protocol Buffer 3 DescriptorProto") add(name, type as Descriptor);
  }
  return all;
}
