// Splits the log of a retention task into the rows of its table and its other lines.

export interface LogRow {
  readonly digest: string;
  /** Separated by commas; empty for an untagged artifact. */
  readonly tags: string;
  readonly pushed: string;
  readonly pulled: string;
  readonly verdict: string;
  readonly reason?: string;
}

export function parseTaskLog(log: string): { rows: LogRow[]; messages: string } {
  const rows: LogRow[] = [];
  const messages: string[] = [];
  for (const line of log.split("\n")) {
    const cells = line.split("|").map((cell) => cell.trim());
    const [start, digest = "", tags = "", pushed = "", pulled = "", , ...rest] = cells;
    // As in Harbor, the verdict is the last column. Older logs have no reason before it.
    const [, verdict, reason] = rest.reverse();
    if (start !== "" || verdict === undefined) messages.push(line);
    // The table's heading and its rule have no digest.
    else if (digest.includes(":"))
      rows.push({ digest, tags, pushed, pulled, verdict, ...(reason && { reason }) });
  }
  return { rows, messages: messages.filter((line) => line.trim() !== "").join("\n") };
}
