// Guesses the pattern that the author of a wrong one meant. A guess is only ever shown.

import type { NameKind } from "./pattern-grammar.ts";

export interface NameScope {
  readonly kind: NameKind;
  /** The project that a repository pattern omits. */
  readonly project?: string;
  /** The host of the registry whose repositories the pattern selects. */
  readonly host?: string | undefined;
}

/** What only a regular expression has. The `+` of `v1+build` and the `$` of `$TAG` are other mistakes. */
export const regexSyntax =
  /(?<!\[)\^|\$(?![\w{])|[.\]]\+|[|()]|\\[dDwWsSb]|\[:\w+:\]|\]\{\d+(?:,\d*)?\}/;
/** A `.*` at the start, after a separator or after a lone `v`, where names hardly have a dot. */
export const regexStar = /(?:^|[-_./{,]|(?:^|[{,])v)\.\*/;
export const quotes = /["'`\u2018-\u201f\u00ab\u00bb]/g;
/** `[dev,prod]` is a class, which matches one character. */
export const wordsInClass = /\[(\w{2,}(?:[,|]\w+)+)\]/g;

export interface Guess {
  readonly pattern: string;
  /** True if the text is a regular expression that the pattern can only approximate. */
  readonly isWider: boolean;
}

/** `isRegex` says that `.*` stands for any text, even if nothing else is of a regular expression. */
export function repairPattern(text: string, scope: NameScope, isRegex: boolean): Guess {
  let pattern = text
    .normalize("NFKC")
    .replace(quotes, "")
    .replace(/\p{Cf}/gu, "")
    .replace(/\p{Pd}/gu, "-")
    .trim()
    .replace(/\s*([{},|;])\s*/g, "$1")
    .replace(/[\s;、]+/g, ",")
    .replace(wordsInClass, (_, words: string) => `{${words.replaceAll("|", ",")}}`)
    .replaceAll("[!", "[^")
    .replaceAll("%", "*");
  const readsAsRegex = isRegex || regexSyntax.test(pattern) || regexStar.test(pattern);
  const isWider = readsAsRegex && hasNoEquivalent(pattern);
  if (readsAsRegex) pattern = fromRegex(pattern);
  const parts = splitList(pattern).map((part) => repairName(part, scope));
  const distinct = [...new Set(parts)].filter((part) => part !== "");
  return { pattern: distinct.length > 1 ? `{${distinct.join(",")}}` : distinct.join(""), isWider };
}

/** A pattern has nothing for `\w`, for an optional class, or for any repetition but `.*`. */
export function hasNoEquivalent(regex: string): boolean {
  if (/^\^?\.\+\$?$/.test(regex)) return false;
  const bare = regex.replace(/\\d|\[\[:\w+:\]\]|\[[^\]]*\]/g, "[]").replace(/\\[^w]/g, "x");
  return /\\w|(?<!\.)\*|\+|\{\d+,\d*\}|[.\]*]\?/.test(bare);
}

const regexToken =
  /(\\[dw]|\[\[:digit:\]\]|\[[^\]]*\]|\.)(?:([*+]|\{\d+,\d*\})|\{(\d{1,2})\})?|\\.|\(\?:|\)\?|[\w-]\?|./gs;
const regexWords: Readonly<Record<string, string>> = {
  "^": "",
  $: "",
  "(": "{",
  "(?:": "{",
  ")": "}",
  ")?": ",}",
  "|": ",",
};

function fromRegex(regex: string): string {
  const pattern = regex
    .replace(/^\/(.+)\/$/, "$1")
    .replace(regexToken, (token, set?: string, repeat?: string, count?: string) => {
      if (set === undefined) {
        if (token.startsWith("\\")) return token.slice(1);
        return regexWords[token] ?? (token.length === 2 ? `{${token[0]},}` : token);
      }
      const isRepeated = repeat !== undefined;
      const isAny = set === "." || set === "\\w";
      if (isAny) return isRepeated ? "*" : token === "." ? "." : "?".repeat(Number(count ?? 1));
      const one = /^\\d$|:digit:/.test(set) ? "[0-9]" : set.replaceAll("\\d", "0-9");
      return isRepeated ? `${one}*` : one.repeat(Number(count ?? 1));
    });
  // In a regular expression, `.*` also matches slashes.
  return pattern.replace(/(?<=^|[/{,])\*(?=$|[/},])/g, "**");
}

/** Splits `a,b` and `{a,b}` at the commas that are in no inner braces or class. */
function splitList(text: string): string[] {
  const parts = [""];
  let depth = 0;
  for (const character of /^\{([^{}]*)\}$/.exec(text)?.[1] ?? text) {
    if ("{[".includes(character)) depth += 1;
    if ("}]".includes(character)) depth -= 1;
    if (character === "," && depth === 0) parts.push("");
    else parts[parts.length - 1] += character;
  }
  return parts;
}

function repairName(text: string, { kind, project, host }: NameScope): string {
  if (kind === "vulnerability") return text.replace(/^(?:cve|ghsa)-/i, (id) => id.toUpperCase());
  const start = host !== undefined && text.startsWith(`${host}/`) ? host.length + 1 : 0;
  const named = text.slice(start).replace(/@.*/, "");
  if (kind === "tag") {
    // Helm stores the version `1.0+build` under the tag `1.0_build`.
    return named
      .replace(/^.*:/, "")
      .replaceAll("/", "-")
      .replace(/\+(?=[\w*])/, "_");
  }
  const name = named
    .toLowerCase()
    .replace(/^(?:\w+:\/\/[^/]*|[^/]*:\d+)\//, "")
    .replace(/:.*/, "")
    .replace(/\/{2,}/g, "/")
    .replace(/^\.?\//, "")
    .replace(/\/$/, "/**");
  if (kind === "repository") return project === undefined ? name : withoutProject(name, project);
  if (name === "" || name.includes("/")) return name;
  return /^\*+$/.test(name) ? "**" : `{${name}/**,**/${name}}`;
}

/** Removes a leading `PROJECT/` or `HOST/PROJECT/`. */
export function withoutProject(text: string, project: string): string {
  const [first = "", second, ...rest] = text.split("/");
  if (first === project && second !== undefined) return [second, ...rest].join("/");
  const isHost = first === "localhost" || /^[\w-]+\.[\w.-]+$/.test(first);
  return isHost && second === project && rest.length > 0 ? rest.join("/") : text;
}
