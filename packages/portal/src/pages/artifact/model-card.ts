// Separates a model card from the YAML front matter in which Hugging Face stores its metadata.

export const cardFields = [
  "pipeline_tag",
  "base_model",
  "library_name",
  "license",
  "language",
  "datasets",
  "tags",
] as const;
export type CardField = (typeof cardFields)[number];

export interface ModelCard {
  /** Only fields with a text or a list of texts are read. The others are in the card's source. */
  readonly metadata: Partial<Record<CardField, string[]>>;
  readonly body: string;
}

/** Further values of a field, and further characters of a line, are left out. */
const valuesMax = 50;
const lineCharsMax = 1_000;

export function parseCard(text: string): ModelCard {
  const start = /^---[ \t]*\r?\n/.exec(text.trimStart());
  const rest = start?.input.slice(start[0].length) ?? "";
  const end = /^(?:---|\.\.\.)[ \t]*$/m.exec(rest);
  if (end === null) return { metadata: {}, body: text };
  const lines = rest
    .slice(0, end.index)
    .split(/\r?\n/)
    .map((line) =>
      line
        .slice(0, lineCharsMax)
        .replace(/(?:^|\s)#.*/, "")
        .trimEnd(),
    )
    .filter((line) => line !== "");
  // Prose or a heading between two horizontal rules is not metadata.
  const isYaml = end.index === 0 || /^(?:[\w-]+:(?:\s|$)|\{\}$)/.test(lines[0] ?? "");
  if (!isYaml) return { metadata: {}, body: text };
  const entries = cardFields.map((field) => [field, valuesOf(lines, field)] as const);
  return {
    metadata: Object.fromEntries(entries.filter(([, values]) => values.length > 0)),
    body: rest.slice(end.index + end[0].length),
  };
}

/** Reads `field: a`, `field: [a, b]`, and a list of `- a` lines below `field:`. */
function valuesOf(lines: readonly string[], field: CardField): string[] {
  const index = lines.findIndex((line) => line.startsWith(`${field}:`));
  const inline = lines[index]?.slice(field.length + 1).trim();
  if (inline === undefined) return [];
  const values = /^\[(.*)\]$/.exec(inline)?.[1]?.split(",") ?? [inline];
  for (const line of inline === "" ? lines.slice(index + 1, index + 1 + valuesMax) : []) {
    const item = /^\s*-\s(.*)$/.exec(line)?.[1];
    if (item === undefined) break;
    values.push(item);
  }
  return values
    .map((value) => value.trim())
    .filter((value) => !/^(?:$|null$|~$|[|>[{&*!]|[\w-]+:(?:\s|$))/.test(value))
    .map((value) => value.replace(/^(["'])(.*)\1$/, "$2"))
    .slice(0, valuesMax);
}
