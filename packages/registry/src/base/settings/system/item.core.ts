// The description of one runtime setting, and checks that several settings share.

export type Value = string | number | boolean;

export interface Item {
  /** A new value must have the same type. */
  readonly default: Value;
  readonly means: string;
  /** Returns what is wrong with a value, as the end of a sentence, or null if it is valid. */
  readonly refuse?: (value: Value) => string | null;
  /** The item is read-only. */
  readonly fixed?: true;
  /** "" or 0 selects the default. Go clients send these for a field that was not set. */
  readonly zeroIsDefault?: true;
  /** Spaces and line breaks around a pasted value have no effect, but the API returns them. */
  readonly trimmed?: true;
}

export const oneOf =
  (...values: readonly string[]) =>
  (value: Value) =>
    values.includes(String(value)) ? null : `must be ${values.join(" or ")}`;

export const atMost = (chars: number) => (value: Value) =>
  String(value).length <= chars ? null : `must have at most ${chars} characters`;
