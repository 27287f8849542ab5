// Splits a Markdown page of the manual into sections, and a section into passages.

export interface Section {
  readonly heading: string;
  /** The number of `#` signs before the heading. */
  readonly level: number;
  /** The name that links use for the heading, as on GitHub. */
  readonly anchor: string;
  /** The text up to the next heading of any level. */
  readonly body: string;
}

/** A paragraph with its example, an item of a list, or a row of a table. */
export interface Passage {
  readonly text: string;
  /** The first row of the table, if the passage is a row. */
  readonly columns?: string;
}

export function splitSections(page: string): Section[] {
  // Code blocks are matched too, so that a shell comment is not taken for a heading.
  const headings = [...page.matchAll(/^```[\s\S]*?^```|^(#+) (.*)$/gm)].filter(
    ([, signs]) => signs !== undefined,
  );
  const uses = new Map<string, number>();
  return headings.map((match, position) => {
    const [line, signs = "", heading = ""] = match;
    const name = heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-");
    const earlier = uses.get(name) ?? 0;
    uses.set(name, earlier + 1);
    return {
      heading,
      level: signs.length,
      anchor: earlier === 0 ? name : `${name}-${earlier}`,
      body: page.slice(match.index + line.length, headings[position + 1]?.index),
    };
  });
}

/** Returns a section with its subsections, or null if the page has no such heading. */
export function extractSection(page: string, anchor: string): string | null {
  const sections = splitSections(page);
  const start = sections.findIndex((section) => section.anchor === anchor);
  const first = sections[start];
  if (first === undefined) return null;
  const end = sections.findIndex(({ level }, position) => position > start && level <= first.level);
  return sections
    .slice(start, end === -1 ? undefined : end)
    .map(({ level, heading, body }) => `${"#".repeat(level)} ${heading}${body}`)
    .join("");
}

/** A longer code block, such as the help of a command, is split into its options and paragraphs. */
const maxExampleChars = 800;

export function splitPassages(body: string): Passage[] {
  const blocks = body.replace(/<!--.*?-->/gs, "").match(/^ *```[\s\S]*?^ *```|(?:.+\n?)+/gm) ?? [];
  const passages: Passage[] = [];
  for (const block of blocks.map((each) => each.trimEnd())) {
    if (block.startsWith("|")) {
      const [columns = "", , ...rows] = block.split("\n");
      passages.push(...rows.map((text) => ({ text, columns })));
    } else if (block.trimStart().startsWith("```")) {
      const code = block
        .split("\n")
        .slice(1, -1)
        .join("\n")
        .replace(/^(?=.)/gm, "    ");
      const parts = code.length > maxExampleChars ? code.split(/\n\n|\n(?= {6}-)/) : [code];
      if (passages.at(-1)?.text.endsWith(":")) parts[0] = `${passages.pop()?.text}\n${parts[0]}`;
      passages.push(...parts.map((text) => ({ text })));
    } else {
      passages.push(...block.split(/\n(?=- |\d+\. )/).map((text) => ({ text })));
    }
  }
  return passages;
}
