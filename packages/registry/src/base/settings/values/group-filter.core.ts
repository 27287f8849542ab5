// The setting oidc_group_filter. As in Harbor, it is an RE2 expression that any part of a group's name
// must match. A value that release 0.3 or an earlier one stored keeps JavaScript's syntax. So does one that
// only JavaScript can read, because a script or an export may set it again.

import { compileRegex } from "../../core/re2.ts";

export type GroupFilter = (group: string) => boolean;

/** `asSent` is undefined for a value of an earlier release. */
export function groupFilterOf(stored: string, asSent: string | undefined): GroupFilter {
  const regex = asSent === undefined ? null : compileRegex(asSent);
  if (regex?.ok) return regex.value.finds;
  const legacy = new RegExp(stored);
  return (group) => legacy.test(group);
}

/** Returns what is wrong with a new value, as the end of a sentence, or null. */
export function groupFilterFault(text: string): string | null {
  const regex = compileRegex(text);
  if (regex.ok || (regex.error.isSyntax && isJavaScript(text.trim()))) return null;
  return `must be a regular expression in Go's syntax: ${regex.error.message}`;
}

/** Like `groupFilterFault`, for a value that a client may have read and sends back. */
export function storedGroupFilterFault(text: string): string | null {
  return isJavaScript(text) ? null : groupFilterFault(text);
}

function isJavaScript(text: string): boolean {
  try {
    new RegExp(text);
    return true;
  } catch {
    return false;
  }
}
