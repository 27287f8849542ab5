// A document as a flat list of objects.

import type { Document } from "./document/document.ts";
import { isMapping, type Path } from "./document/field.ts";
import { childKinds } from "./kinds/index.ts";
import type { Kind } from "./kinds/kind.ts";

export interface Entry {
  readonly kind: Kind;
  /** The keys of its ancestors, and its own. An object that is not in a list has the empty key. */
  readonly keys: readonly string[];
  readonly name: string;
  /** The kind and the name, which identify it. */
  readonly subject: string;
  readonly parent: Entry | undefined;
  readonly path: Path;
  /** Without the objects of other kinds that it contains. */
  readonly value: unknown;
}

export interface Note {
  readonly subject: string;
  readonly message: string;
}

export const nameOf = (keys: readonly string[]) => keys.filter((key) => key !== "").join("/");
export const subjectOf = (kind: Kind, keys: readonly string[]) =>
  [kind.name, nameOf(keys)].filter(Boolean).join(" ");

export function valueAt(root: unknown, path: Path): unknown {
  return path.reduce((value, step) => (value as Record<string, unknown> | undefined)?.[step], root);
}

export function omit(value: unknown, names: readonly unknown[]): unknown {
  if (!isMapping(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([name]) => !names.includes(name)));
}

export const ownValue = (kind: Kind, value: unknown) =>
  omit(
    value,
    childKinds(kind).map(({ at }) => at[0]),
  );

/** Also has an entry without a value for each omitted object that is not an item of a list. */
export function slotsOf(document: Document, parent?: Entry): Entry[] {
  return childKinds(parent?.kind).flatMap((kind) => {
    const base = [...(parent?.path ?? []), ...kind.at];
    const found = valueAt(document, base);
    const paths = kind.key
      ? ((found ?? []) as unknown[]).map((_, index) => [...base, index])
      : [base];
    return paths.flatMap((path) => {
      const value = ownValue(kind, valueAt(document, path));
      const keys = [...(parent?.keys ?? []), kind.key?.(value, document) ?? ""];
      const entry = {
        kind,
        keys,
        name: nameOf(keys),
        subject: subjectOf(kind, keys),
        parent,
        path,
        value,
      };
      return [entry, ...slotsOf(document, entry)];
    });
  });
}

export function entriesOf(document: Document): Entry[] {
  return slotsOf(document).filter(({ value }) => value !== undefined);
}
