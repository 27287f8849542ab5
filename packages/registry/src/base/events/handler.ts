// The interface through which a feature follows the event log. consumer.ts runs it.

import type { Transaction } from "@sampan/kv/txn";
import type { LogEvent } from "./event.ts";

export interface EventConsumer {
  /** The name of the cursor. It is stored, so it must not change between releases. */
  readonly name: string;
  /** Lowers `batchEventsMax`, for a handler that writes many keys for each event. */
  readonly batchEventsMax?: number;
  /** Selects the events to handle. Other events cause no transaction of their own. */
  wants(event: LogEvent): boolean;
  /**
   * Handles 1 to `batchEventsMax` wanted events, oldest first. It may run several times for the
   * same events, so it must have no effect outside the transaction. If it throws, the consumer
   * retries with backoff and smaller batches; it never skips an event. The events of one project stay
   * in order, but those of other projects pass them if the error is that of an unreadable record.
   */
  handle(transaction: Transaction, events: readonly LogEvent[]): Promise<void>;
  /**
   * Called, before `handle` and in the same transaction, if events after the cursor were purged
   * from the log, or may have been lost with their commits. A feature that cannot afford to miss them
   * queues a full synchronisation here.
   */
  resynchronise?(transaction: Transaction, cause: "purged" | "lost"): Promise<void>;
  /** Called after the writes of `handle` or `resynchronise` have committed in this process. */
  onCommitted?(): void;
}
