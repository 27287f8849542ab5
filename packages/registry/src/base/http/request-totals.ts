// Running totals of the requests to /v2/, which the history samples. Hot path.

const noRequests = () => ({
  requests: 0,
  serverErrors: 0,
  /** The requests without a blob transfer, whose duration depends on the size and the client's link. */
  timedRequests: 0,
  timedSeconds: 0,
  sentBytes: 0,
  receivedBytes: 0,
});
export type RequestCounts = ReturnType<typeof noRequests>;

export class RequestTotals {
  counts: RequestCounts = noRequests();

  /** `ms` is null for a blob transfer. */
  answered(status: number, ms: number | null): void {
    const { counts } = this;
    counts.requests += 1;
    if (status >= 500) counts.serverErrors += 1;
    if (ms === null) return;
    counts.timedRequests += 1;
    counts.timedSeconds += ms / 1000;
  }

  /** Returns the counts and forgets them, so that a worker can send them to the main process. */
  take(): RequestCounts {
    const { counts } = this;
    this.counts = noRequests();
    return counts;
  }

  add(counts: RequestCounts): void {
    for (const name of Object.keys(counts) as (keyof RequestCounts)[]) {
      this.counts[name] += counts[name];
    }
  }
}
