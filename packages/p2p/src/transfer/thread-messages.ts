// The messages between the main thread (thread.ts) and a worker thread (worker.ts). The main thread
// numbers the links and the pieces.

import type { Feature } from "../wire/features.ts";
import type { NodeId } from "../wire/messages.ts";
import type { TlsIdentity } from "../wire/tls-peer.ts";
import type { PieceRequest, PieceSummary } from "./receiver.ts";

export interface DataLinkTarget {
  readonly address: string;
  readonly node: NodeId;
  readonly identity: TlsIdentity;
  readonly features: readonly Feature[];
}

export type ThreadCommand =
  | { readonly type: "dial"; readonly link: number; readonly target: DataLinkTarget }
  | { readonly type: "close"; readonly link: number; readonly reason: string }
  | (Pick<PieceRequest, "channel" | "piece" | "bytes"> & {
      readonly type: "expect";
      readonly id: number;
      readonly link: number;
      readonly needsHash: boolean;
    })
  /** Threads share file descriptors. The store keeps this one open until `written` or an exit. */
  | { readonly type: "write"; readonly id: number; readonly fd: number; readonly position: number }
  /** Cancels the piece, or frees its buffer if it has arrived. */
  | { readonly type: "release"; readonly id: number };

export type ThreadEvent =
  | { readonly type: "connected"; readonly link: number }
  | { readonly type: "closed" | "violation"; readonly link: number; readonly reason: string }
  /** `mark` is the checksum for the journal (pieces/piece-mark.ts). */
  | (PieceSummary & { readonly type: "received"; readonly id: number; readonly mark: Uint8Array })
  | {
      readonly type: "written";
      readonly id: number;
      readonly error: { readonly code: string; readonly message: string } | null;
    };
