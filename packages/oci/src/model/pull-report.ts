// How a cache reports to its origin that it has served a manifest, so that retention sees the pull.
//
// Harbor counts only a GET of the manifest. A Sampan registry also counts a HEAD that has the header
// below, and returns the header to show that no GET is needed. Pull limits do not apply to a HEAD.

/** The value is the time since the pull, in milliseconds. */
export const pulledAgoHeader = "sampan-pulled-ago";

/** Harbor's replication sends this User-Agent. Neither Harbor nor Sampan counts its reads as pulls. */
export const uncountedUserAgent = "harbor-registry-client";

/** Returns null unless the text is a whole number of at most 12 digits. */
export function parsePulledAgo(text: string | null): number | null {
  return text !== null && /^\d{1,12}$/.test(text) ? Number(text) : null;
}
