// Converts query parameters as Harbor's generated server does, before they are validated.

/** The values that go-openapi's `ConvertBool` reads as true, in any case. All others are false. */
const trueValues = new Set("true 1 yes ok y on selected checked t enabled".split(" "));

/** Parses a boolean query parameter or header. A missing value is false. */
export function parseBoolean(value: string | readonly string[] | undefined): boolean {
  const last = typeof value === "string" ? value : value?.at(-1);
  return last !== undefined && trueValues.has(last.toLowerCase());
}

interface QuerySchema {
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, { readonly type?: unknown; default?: unknown }>>;
}

const scalarTypes: ReadonlySet<unknown> = new Set(["boolean", "integer", "number", "string"]);

/**
 * Returns the query with Harbor's rules applied to each scalar parameter of the schema: the last of
 * repeated values counts, an empty value means the default, and a boolean is never invalid.
 */
export function normalizeQuery(schema: QuerySchema, query: unknown): Record<string, unknown> {
  const normalized: Record<string, unknown> = { ...(query as object) };
  for (const [name, property] of Object.entries(schema.properties ?? {})) {
    const given = normalized[name];
    if (given === undefined || !scalarTypes.has(property.type)) continue;
    const value = String(Array.isArray(given) ? given.at(-1) : given);
    const isRequired = schema.required?.includes(name) === true && property.default === undefined;
    if (value === "" && !isRequired) delete normalized[name];
    else normalized[name] = property.type === "boolean" ? parseBoolean(value) : value;
  }
  return normalized;
}
