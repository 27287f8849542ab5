// The parts of a request to the management API that several commands share.

import {
  type AnyParts,
  type Endpoint,
  InvalidNameError,
  type RequestLine,
  requestLine,
} from "@sampan/registry/api";
import { CommandFailure } from "../../failure.ts";

/** Returns the method and the path of a request. An invalid name is a usage error. */
export function lineOf(endpoint: Endpoint, { params = {}, query }: AnyParts = {}): RequestLine {
  // Harbor's router decodes %2F before it splits the path, so a name with a slash is encoded twice.
  // `requestLine` does that for a repository, and the server reports a slash in a tag or digest.
  const escaped = Object.entries(params).map(([name, value]) => {
    const isName = !["repository", "reference", "tag"].includes(name);
    return [name, isName && String(value).includes("/") ? encodeURIComponent(value) : value];
  });
  try {
    return requestLine(endpoint, { params: Object.fromEntries(escaped), query });
  } catch (error) {
    throw error instanceof InvalidNameError ? new CommandFailure(error.message, 2) : error;
  }
}

/** Builds Harbor's `q` parameter from the defined fields; all conditions must match. */
export function conditions(
  fields: Readonly<Record<string, string | number | undefined>>,
): string | undefined {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return given.length === 0
    ? undefined
    : given.map(([name, value]) => `${name}=${value}`).join(",");
}

/** Returns a condition that matches a field containing `text`. */
export function fuzzy(text: string | undefined): string | undefined {
  return text === undefined ? undefined : `~${text}`;
}
