// Decides whether any valid name matches a pattern, by running the pattern's terms on an automaton
// of the names' grammar (OCI distribution-spec, "Pulling manifests").

import { repositoryNameCharsMax, tagCharsMax } from "@sampan/oci/model";
import { isIn, type Term } from "./doublestar.ts";

/** A `full-name` is a repository of this registry with its project, so it has a slash. */
export type NameKind = "tag" | "repository" | "full-name" | "vulnerability";

interface Grammar {
  /** For each state, the characters that lead to each next state. A name begins in `start`. */
  readonly states: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly final: string;
  readonly charsMax: number;
}

const lower = "abcdefghijklmnopqrstuvwxyz0123456789";
const word = `${lower}ABCDEFGHIJKLMNOPQRSTUVWXYZ_`;

/** The states of a path component, whose names begin with `start`. A slash leads to `next`. */
function component(start: string, next: string): Grammar["states"] {
  const letter = { [`${start} letter`]: lower };
  return {
    [start]: letter,
    [`${start} letter`]: {
      ...letter,
      [`${start} .`]: ".",
      [`${start} _`]: "_",
      [`${start} -`]: "-",
      [next]: "/",
    },
    [`${start} .`]: letter,
    [`${start} _`]: { ...letter, [`${start} .`]: "_" },
    [`${start} -`]: { ...letter, [`${start} -`]: "-" },
  };
}

const grammars: Readonly<Record<NameKind, Grammar>> = {
  tag: {
    states: { start: { rest: word }, rest: { rest: `${word}.-` } },
    final: "rest",
    charsMax: tagCharsMax,
  },
  repository: {
    states: component("start", "start"),
    final: "start letter",
    charsMax: repositoryNameCharsMax,
  },
  "full-name": {
    states: { ...component("start", "path"), ...component("path", "path") },
    final: "path letter",
    charsMax: repositoryNameCharsMax,
  },
  vulnerability: {
    states: { start: { rest: word }, rest: { rest: `${word}.-:` } },
    final: "rest",
    charsMax: Number.POSITIVE_INFINITY,
  },
};

/** Maps each state that some text reaches to the length of the shortest such text. */
type Reached = ReadonlyMap<string, number>;
type Takes = (character: string) => boolean;

/** `terms` is one alternative of a pattern. */
export function canMatch(terms: readonly Term[], kind: NameKind): boolean {
  const { states, final, charsMax } = grammars[kind];

  function one(from: Reached, takes: Takes): Reached {
    const steps = [...from].flatMap(([state, length]) =>
      Object.entries(states[state] ?? {})
        .filter(([, characters]) => [...characters].some(takes))
        .map(([next]) => [next, length + 1] as const),
    );
    return shortest(steps);
  }

  function many(from: Reached, takes: Takes): Reached {
    let reached = from;
    for (;;) {
      const more = shortest([...reached, ...one(reached, takes)]);
      if ([...more].every(([state, length]) => reached.get(state) === length)) return more;
      reached = more;
    }
  }

  function after(from: Reached, term: Term): Reached {
    switch (term.type) {
      case "character":
        return one(from, (character) => character === term.character);
      case "class":
        return one(from, (character) => isIn(term, character));
      case "star":
        return many(from, (character) => character !== "/");
      case "rest":
        return many(from, () => true);
      case "components": {
        const anything = many(from, () => true);
        return shortest([...from, ...one(anything, (character) => character === "/")]);
      }
    }
  }

  const length = terms.reduce<Reached>(after, new Map([["start", 0]])).get(final);
  return length !== undefined && length <= charsMax;
}

function shortest(steps: readonly (readonly [state: string, length: number])[]): Reached {
  return new Map(steps.toSorted(([, a], [, b]) => b - a));
}
