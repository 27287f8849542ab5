// Times in responses.

/** Formats milliseconds since the epoch as RFC 3339. */
export function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}

/** Harbor sends Go's zero time for what has not happened. */
export function timeOrZero(ms: number | null): string {
  return ms === null ? "0001-01-01T00:00:00.000Z" : isoTime(ms);
}
