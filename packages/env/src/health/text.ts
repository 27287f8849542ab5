// Helpers for the messages and remedies of findings.

const units = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
] as const;

/** Rounds down to the largest unit that fits twice: "3 days", "36 hours". */
export function roughDuration(ms: number): string {
  const [unit, unitMs] = units.find(([, each]) => ms >= 2 * each) ?? ["second", 1_000];
  return countOf(Math.max(0, Math.floor(ms / unitMs)), unit);
}

/** "1 region", "2 regions". */
export function countOf(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Quotes a name for a command that an administrator will paste into a shell. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
