// Parses YAML into plain values, in time and memory proportional to the text. Every scalar but null
// stays text, so that the tag `1.10` does not become the number 1.1.

import { err, ok, type Result } from "@sampan/env";
import {
  EVENT_ID,
  type Event,
  getScalarValue,
  parseEvents,
  SCALAR_STYLE,
  type ScalarEvent,
  YAMLException,
} from "js-yaml";
import { isMapping, type Path, setField } from "./document/field.ts";
import { valueAt } from "./entries.ts";

export interface TextProblem {
  readonly offset: number;
  readonly message: string;
}

export interface YamlValue {
  readonly value: unknown;
  /** Returns where the path starts in the text, or its longest part that the text has. */
  offsetOf(path: Path): number;
}

const depthMax = 100;
/** Everything after the parser treats an alias as a copy, so the copies need a limit of their own. */
const aliasedCharsMax = 16 * 1024 * 1024;
const needsQuotes = "put quotes around a value that starts with * ! & @ or %";
const standardTag = /^!(?:!(?:str|int|float|bool|null|map|seq|timestamp|binary|merge))?$/;

/** The offset of each key or item, by collection. */
type Offsets = Map<unknown, Record<string, number> | number[]>;

export function parseYaml(text: string): Result<YamlValue, TextProblem> {
  try {
    const value = compose(text);
    // Only an error needs the offsets, which take more memory than the values.
    let located: { value: unknown; offsets: Offsets } | undefined;
    const offsetOf = (path: Path) => {
      if (located === undefined) {
        const offsets: Offsets = new Map();
        located = { value: compose(text, offsets), offsets };
      }
      let [node, offset] = [located.value, 0];
      for (const step of path) {
        const found = valueAt(located.offsets.get(node), [step]);
        if (typeof found !== "number") break;
        [node, offset] = [valueAt(node, [step]), found];
      }
      return offset;
    };
    return ok({ value, offsetOf });
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    // The exception's own message quotes the line, which may hold a misplaced secret.
    const offset = error.mark?.position ?? 0;
    const isReserved = /^[@%`]/.test(text.slice(offset, offset + 1));
    const isMisread = isReserved || /\b(?:alias|anchor|tag)\b/.test(error.reason);
    return err({ offset, message: isMisread ? needsQuotes : error.reason });
  }
}

/** Throws `YAMLException`. */
function compose(text: string, offsets?: Offsets): unknown {
  const events = parseEvents(text, { maxDepth: depthMax });
  const anchors = new Map<string, { readonly value: unknown; readonly chars: number }>();
  let next = 0;
  /** The size of the values so far, with the aliases expanded. */
  let chars = 0;
  let aliasedChars = 0;
  /** An empty scalar has no offset, and is reported at the node before it. */
  let lastOffset = 0;

  const fail = (offset: number, message: string) => YAMLException.throwAt(text, offset, message);
  const peek = () => events[next] as Event;

  function offsetOfNext(): number {
    const event = peek();
    if (event.type === EVENT_ID.SCALAR) lastOffset = Math.max(lastOffset, event.valueStart);
    else if (event.type === EVENT_ID.ALIAS) lastOffset = event.anchorStart;
    else if ("start" in event) lastOffset = event.start;
    return lastOffset;
  }

  function node(): unknown {
    const offset = offsetOfNext();
    const event = events[next++] as Extract<Event, { anchorStart: number }>;
    const anchor = event.anchorStart < 0 ? null : text.slice(event.anchorStart, event.anchorEnd);
    if (event.type === EVENT_ID.ALIAS) {
      const target = anchors.get(anchor ?? "") ?? fail(offset, needsQuotes);
      chars += target.chars;
      aliasedChars += target.chars;
      if (aliasedChars > aliasedCharsMax) fail(offset, "the aliases stand for more than 16 MiB");
      return target.value;
    }
    const tag = event.tagStart < 0 ? null : text.slice(event.tagStart, event.tagEnd);
    if (tag !== null && !standardTag.test(tag)) fail(event.tagStart, needsQuotes);
    const before = chars;
    chars += 2;
    const value =
      event.type === EVENT_ID.SCALAR
        ? scalar(event, tag)
        : event.type === EVENT_ID.SEQUENCE
          ? sequence()
          : mapping();
    if (anchor !== null) anchors.set(anchor, { value, chars: chars - before });
    return value;
  }

  function scalar(event: ScalarEvent, tag: string | null): string | null {
    const value = event.valueStart < 0 ? "" : getScalarValue(text, event);
    chars += value.length;
    const mayBeNull = tag === null ? event.style === SCALAR_STYLE.PLAIN : tag === "!!null";
    return mayBeNull && /^(?:|~|null|Null|NULL)$/.test(value) ? null : value;
  }

  function sequence(): unknown[] {
    const items: unknown[] = [];
    const places: number[] = [];
    offsets?.set(items, places);
    while (peek().type !== EVENT_ID.POP) {
      if (offsets) places.push(offsetOfNext());
      items.push(node());
    }
    next += 1;
    return items;
  }

  function mapping(): object {
    const fields: Record<string, unknown> = {};
    const places: Record<string, number> = {};
    offsets?.set(fields, places);
    const merged: unknown[] = [];
    while (peek().type !== EVENT_ID.POP) {
      const offset = offsetOfNext();
      const isPlain = (peek() as ScalarEvent).style === SCALAR_STYLE.PLAIN;
      const key = node() ?? "";
      if (typeof key !== "string")
        return fail(offset, "put quotes around text that starts with { or [");
      const value = node();
      if (key === "<<" && isPlain) {
        for (const source of [value].flat()) {
          if (!isMapping(source)) fail(offset, "<< needs a mapping, or a list of mappings");
          merged.push(source);
        }
        continue;
      }
      if (Object.hasOwn(fields, key)) fail(offset, "the keys of a mapping must be unique");
      if (offsets) setField(places, key, offset);
      setField(fields, key, value);
    }
    next += 1;
    for (const [key, value] of merged.flatMap((source) => Object.entries(source as object))) {
      if (!Object.hasOwn(fields, key)) setField(fields, key, value);
    }
    return fields;
  }

  let document: unknown = null;
  while (next < events.length) {
    // Each document is one node between two events.
    next += 1;
    const offset = offsetOfNext();
    const value = peek().type === EVENT_ID.POP ? null : node();
    next += 1;
    if (value !== null && document !== null) fail(offset, "a file can have only one YAML document");
    document ??= value;
  }
  return document ?? fail(0, "the document is empty");
}
