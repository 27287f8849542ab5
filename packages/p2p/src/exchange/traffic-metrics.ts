// Metrics for the piece bytes that this node receives and sends, across all swarms.

import type { Counter, Metrics } from "@sampan/env";
import type { PieceOrigin } from "./exchange.ts";

export class TrafficMetrics {
  readonly #received: Counter;
  readonly #sent: Counter;

  constructor(metrics: Metrics) {
    this.#received = metrics.counter("sampan_pieces_received_bytes_total", {
      help: "Piece bytes verified and stored, by origin (peer, supernode or source).",
      labels: ["from"],
    });
    this.#sent = metrics.counter("sampan_pieces_sent_bytes_total", {
      help: "Piece bytes sent to other nodes.",
    });
  }

  count(to: PieceOrigin | "sent", bytes: number): void {
    if (to === "sent") this.#sent.add(bytes);
    else this.#received.add(bytes, { from: to });
  }
}
