// LIKE. A match takes at most the length of the text times that of the pattern.

import { binaryCollation, type Collation, collationOf } from "../../types/collation.ts";
import { characterSize, codePointAt, replacementCharacter } from "../../types/utf8.ts";
import type { Bytes } from "../../types/value.ts";
import { type FunctionTable, returning } from "../call.ts";
import { rememberLast } from "./arguments.ts";

const anyOne = -1;
const anyMany = -2;
const wildcards = new Map([
  ["_".charCodeAt(0), anyOne],
  ["%".charCodeAt(0), anyMany],
]);

/** A wildcard, or what the collation compares of one character. */
type Token = Bytes | number;

function compileLike(
  pattern: Bytes,
  escapeCharacter: number,
  collation: Collation,
): (text: Bytes) => boolean {
  const isBinary = collation === binaryCollation;
  const { likeKey = (codePoint: number): Token => codePoint } = collation;
  const sizeAt = isBinary ? (): number => 1 : characterSize;
  const characterAt = isBinary
    ? (text: Bytes, at: number): number => text.charCodeAt(at)
    : codePointAt;

  const tokens: Token[] = [];
  // The texts between the `%` wildcards, which suffice if bytes can be compared and there is no `_`.
  const literals: Bytes[] = [];
  let literal = "";
  let isPlain = collation.likeKey === undefined;
  let isEscaped = false;
  for (let offset = 0, size = 0; offset < pattern.length; offset += size) {
    size = sizeAt(pattern, offset);
    const character = characterAt(pattern, offset, size);
    if (!isEscaped && character === escapeCharacter && offset + size < pattern.length) {
      isEscaped = true;
      continue;
    }
    const wildcard =
      isEscaped || character === escapeCharacter ? undefined : wildcards.get(character);
    isEscaped = false;
    tokens.push(wildcard ?? likeKey(character));
    if (wildcard === anyOne || character === replacementCharacter) isPlain = false;
    if (wildcard === anyMany) literals.push(literal);
    literal = wildcard === anyMany ? "" : literal + pattern.slice(offset, offset + size);
  }
  if (isPlain) return matchLiterals(literals, literal);

  return (text) => {
    let offset = 0;
    let index = 0;
    // After a mismatch, only the latest `%` needs to take one more character.
    let retryIndex = -1;
    let retryOffset = 0;
    while (offset < text.length) {
      const token = tokens[index++];
      const size = sizeAt(text, offset);
      if (token === anyMany) {
        retryIndex = index;
        retryOffset = offset;
      } else if (token === anyOne || token === likeKey(characterAt(text, offset, size))) {
        offset += size;
      } else {
        if (retryIndex < 0) return false;
        retryOffset += sizeAt(text, retryOffset);
        offset = retryOffset;
        index = retryIndex;
      }
    }
    while (tokens[index] === anyMany) index++;
    return index === tokens.length;
  };
}

function matchLiterals(
  [prefix, ...inner]: readonly Bytes[],
  suffix: Bytes,
): (text: Bytes) => boolean {
  if (prefix === undefined) return (text) => text === suffix;
  return (text) => {
    if (!text.startsWith(prefix) || !text.endsWith(suffix)) return false;
    let offset = prefix.length;
    for (const literal of inner) {
      const found = text.indexOf(literal, offset);
      if (found < 0) return false;
      offset = found + literal.length;
    }
    return offset <= text.length - suffix.length;
  };
}

export const likeFunctions: FunctionTable = {
  LikeSig: returning("int", (call) => {
    const textOf = call.arg(0).as("string");
    const patternOf = call.arg(1).as("string");
    const escapeOf = call.arg(2).as("int");
    const collation = collationOf(call.type.collate);
    const compile = rememberLast((pattern, escapeCharacter: number) =>
      compileLike(pattern, escapeCharacter, collation),
    );
    return (row) => {
      const text = textOf(row);
      const pattern = patternOf(row);
      const escapeCharacter = escapeOf(row);
      if (text === null || pattern === null || escapeCharacter === null) return null;
      return compile(pattern, Number(escapeCharacter) & 0xff)(text) ? 1 : 0;
    };
  }),
};
