// Finds the sections of the manual that answer a question or explain an error message.
//
// The index is built for each search. It holds only the words of the query, which keeps that cheap.

import MiniSearch from "minisearch";
import { stemmer } from "stemmer";
import { type Passage, splitPassages, splitSections } from "./docs-sections.ts";

export interface Page {
  /** The name that `sampan docs` accepts. */
  readonly name: string;
  readonly text: string;
  /** Multiplies the scores of the page's sections. */
  readonly weight: number;
}

export interface Hit {
  /** `PAGE#SECTION`, or `PAGE` for the text before the first section. */
  readonly target: string;
  readonly title: string;
  readonly excerpt: string;
}

interface Candidate {
  readonly target: string;
  readonly pageTitle: string;
  readonly heading: string;
  readonly weight: number;
  readonly passages: readonly Passage[];
}

/** The rest of a longer query is ignored. */
const maxQueryChars = 2000;
const maxHits = 5;
/** A shorter section is shown whole. The best passage is shown even if it is longer. */
const maxExcerptChars = 700;
/** A section or passage is left out if its score is below this share of the best one. */
const minShareOfBest = 0.3;

const stopWords = new Set(
  `a an and are as at be but by can could did do does for from has have how i if in into is it its me my
  of on or our s sampan should so t that the there this to was we what
  when where which why will with you your`.split(/\s+/),
);

/** Maps words that operators type to the manual's words. Both the query and the pages are mapped. */
const synonyms: readonly (readonly [RegExp, string])[] = [
  [/\bback(s|ed|ing)? up\b/g, "backup"],
  [/\b(log(s|ged|ging)?|sign) in\b/g, "login"],
  [/\b(roll(s|ed|ing)? back|downgrade)\b/g, "rollback"],
  [/\bgarbage collect\w*/g, "gc"],
  [/\bsingle sign-on\b/g, "sso"],
  [/\b(2fa|mfa|(two|multi).?factor( authentication)?)\b/g, "second factor"],
  [/\bforgot(ten)?\b/g, "lost"],
  [/\b(enospc|no space left on device)\b/g, "disk full"],
  [/\b(eaddrinuse|address already in use|in use by another program)\b/g, "port in use"],
  [/\b(air.?gap(ped)?|closed network|(without|no) internet( access)?)\b/g, "offline"],
  [/\b(pitr|point.in.time recovery)\b/g, "restore point in time"],
  [/\b(accident(al(ly)?)?|mistakenly)\b/g, "mistake"],
  [/\bmigrat(e|ing|ion) from\b/g, "move from"],
  [/\bssl\b/g, "tls"],
  [/\bcerts?\b/g, "certificate"],
  [/\bk8s\b/g, "kubernetes"],
  [/\bpostgres\b/g, "postgresql"],
];

/** Returns the best sections first, each with its passages that match best. */
export function searchManual(pages: readonly Page[], query: string): Hit[] {
  const termsOf = createTokenizer();
  const terms = termsOf(withoutValues(query.slice(0, maxQueryChars)));
  const sections = pages.flatMap(candidatesOf);
  const passages = new Map<Passage, Fields>();
  const wholes = new Map<Candidate, Fields>();
  for (const section of sections) {
    const titles = { page: termsOf(section.pageTitle), heading: termsOf(section.heading) };
    const text = section.passages.flatMap((passage) => {
      const own = termsOf(passage.text);
      passages.set(passage, { ...titles, text: own });
      return own;
    });
    wholes.set(section, { ...titles, text });
  }
  // A task is the subject of a whole section, but an error is often one row of a long table.
  const sectionScore = rank(wholes, terms);
  const passageScore = rank(passages, terms);
  const score = (section: Candidate): number =>
    section.weight * (sectionScore(section) + Math.max(...section.passages.map(passageScore)));
  return best(sections, score)
    .slice(0, maxHits)
    .map((section) => ({
      target: section.target,
      title: [...new Set([section.pageTitle, section.heading])].join(" > "),
      excerpt: excerptOf(section.passages, passageScore),
    }));
}

/** Removes the URLs, addresses, digests and times of a pasted message, which would match examples. */
function withoutValues(query: string): string {
  const value =
    /https?:\/\/[^\s"]+|\d+(\.\d+){3}[^\s"]*|sha256:\w+|\d{4}-\d\d-\d\d[\w:.]*|\d\d:\d\d:[\d.]+/g;
  return query.replace(value, " ").trim() || query;
}

function createTokenizer(): (text: string) => string[] {
  const stems = new Map<string, string>();
  return (text) => {
    let plain = text.toLowerCase();
    for (const [pattern, word] of synonyms) plain = plain.replace(pattern, word);
    return (plain.match(/[a-z\d]+/g) ?? [])
      .filter((word) => !stopWords.has(word))
      .map((word) => stems.getOrInsertComputed(word, stemmer));
  };
}

function candidatesOf({ name, text, weight }: Page): Candidate[] {
  const sections = splitSections(text.replace(/!?\[([^\]]*)\]\([^)\s]+\)/g, "$1"));
  return sections
    .map(({ heading, anchor, level, body }) => ({
      target: level === 1 ? name : `${name}#${anchor}`,
      pageTitle: sections[0]?.heading ?? name,
      heading,
      weight,
      passages: splitPassages(body),
    }))
    .filter(({ passages }) => passages.length > 0);
}

type Fields = Readonly<Record<"page" | "heading" | "text", readonly string[]>>;

/** Scores documents with BM25, and favours those that have the terms in the order of the query. */
function rank<T>(documents: ReadonlyMap<T, Fields>, terms: readonly string[]): (key: T) => number {
  const wanted = new Set(terms);
  const index = new MiniSearch({
    fields: ["page", "heading", "text"],
    tokenize: (text) => text.split(" "),
    stringifyField: (field: string[]) => field.join(" "),
    processTerm: (term) => wanted.has(term) && term,
  });
  for (const [id, fields] of documents) index.add({ id, ...fields });
  const pairs = [...new Set(terms.slice(1).map((term, before) => ` ${terms[before]} ${term} `))];
  const scores = new Map<T, number>();
  for (const { id, score } of index.search([...wanted].join(" "), { boost: { page: 0.4 } })) {
    const text = ` ${Object.values(documents.get(id) ?? {})
      .flat()
      .join(" ")} `;
    scores.set(id, score * (1 + pairs.filter((pair) => text.includes(pair)).length / 3));
  }
  return (key) => scores.get(key) ?? 0;
}

function best<T>(items: readonly T[], scoreOf: (item: T) => number): T[] {
  const scored = items
    .map((item) => ({ item, score: scoreOf(item) }))
    .sort((a, b) => b.score - a.score);
  const threshold = (scored[0]?.score ?? 0) * minShareOfBest;
  return scored.filter(({ score }) => score > threshold).map(({ item }) => item);
}

function excerptOf(passages: readonly Passage[], scoreOf: (passage: Passage) => number): string {
  const fits = passages.reduce((sum, { text }) => sum + text.length, 0) <= maxExcerptChars;
  const chosen = new Set<Passage>();
  let chars = 0;
  for (const passage of fits ? passages : best(passages, scoreOf)) {
    chars += passage.text.length;
    if (chosen.size > 0 && chars > maxExcerptChars) break;
    chosen.add(passage);
  }
  const lines: string[] = [];
  for (const passage of passages) {
    if (chosen.has(passage)) {
      const { columns, text } = passage;
      if (columns !== undefined && !lines.includes(columns)) lines.push(columns);
      lines.push(text);
    } else if (lines.at(-1) !== "…") {
      lines.push("…");
    }
  }
  return lines.join("\n");
}
