// The setting oidc_group_filter. As in Harbor, it is an RE2 expression that any part of a group's name
// must match. A value that release 0.3 or an earlier one stored keeps JavaScript's syntax.

import { compileRegex } from "../../core/re2.ts";

export type GroupFilter = (group: string) => boolean;

/** `asSent` is undefined for a value of an earlier release. */
export function groupFilterOf(stored: string, asSent: string | undefined): GroupFilter {
  if (asSent === undefined) {
    const legacy = new RegExp(stored);
    return (group) => legacy.test(group);
  }
  const regex = compileRegex(asSent);
  return (group) => regex.ok && regex.value.finds(group);
}

/** Returns what is wrong with a new value, as the end of a sentence, or null. */
export function groupFilterFault(text: string): string | null {
  const regex = compileRegex(text);
  return regex.ok ? null : `must be a regular expression in Go's syntax: ${regex.error.message}`;
}

/** Like `groupFilterFault`, for a value that a client may have read and sends back. */
export function storedGroupFilterFault(text: string): string | null {
  try {
    new RegExp(text);
    return null;
  } catch {
    return groupFilterFault(text);
  }
}
