// How a cache reports to its origin that it has served a manifest, so that retention sees the pull.
//
// Harbor counts only a GET of the manifest. A Sampan registry also counts a HEAD that has the header
// below, and returns the header to show that no GET is needed. Pull limits do not apply to a HEAD.

/**
 * The value is the time since the pull, in milliseconds. 0 marks a request that a client is waiting for,
 * so a later report has at least 1.
 */
export const pulledAgoHeader = "sampan-pulled-ago";

/** In the response to HEAD of a manifest: a pull would fail, because content below it is damaged. */
export const damagedHeader = "sampan-damaged";

/** Marks a HEAD that only checks access. Sampan fetches and records nothing for it. */
export const probeHeader = "sampan-probe";

/** The value of that header in a 404: the content is not there, or a proxy cache could not find out. */
export type ProbeMiss = "absent" | "upstream-failed";

/** Sampan does not count a read that has this header as a pull. The value is ignored. */
export const uncountedHeader = "sampan-uncounted";

export const harborUserAgent = "harbor-registry-client";

/**
 * The headers of a read that is no pull. Harbor goes by the User-Agent of its own replication. Sampan
 * cannot, because Harbor's proxy cache sends the same one for real pulls.
 */
export const uncountedHeaders: Readonly<Record<string, string>> = {
  [uncountedHeader]: "true",
  "user-agent": harborUserAgent,
};

/** Returns null unless the text is a whole number of at most 12 digits. */
export function parsePulledAgo(text: string | null): number | null {
  return text !== null && /^\d{1,12}$/.test(text) ? Number(text) : null;
}
