// Starts and stops the uploads that the mesh decides on, and reports their failures to it.

import { errorCode, errorMessage, type Log } from "@sampan/env";
import type { MeshEvent, PieceIndex, PieceRun } from "../core/index.ts";
import type { Sender, Upload } from "../transfer/sender.ts";
import type { PeerSession } from "./peer-session.ts";

export interface UploadsDeps {
  readonly sender: Sender;
  readonly dispatch: (event: MeshEvent) => void;
}

export class Uploads {
  readonly #log: Log;
  readonly #deps: UploadsDeps;

  constructor(log: Log, deps: UploadsDeps) {
    this.#log = log;
    this.#deps = deps;
  }

  start(session: PeerSession, { first, count }: PieceRun): void {
    const { swarm, peer } = session;
    const { codec, onDataLink } = peer.lastRequest;
    const link = onDataLink ? peer.dataLink : peer.link;
    const run: Upload[] = [];
    for (let piece = first; piece < first + count; piece++) {
      this.stop(session, piece);
      session.sent.add(piece);
      const sendHash = () => swarm.sendHash(session, piece);
      if (link === null) this.#abort(session, piece);
      else run.push({ link, blob: swarm, piece, codec, sendHash, stopped: false });
    }
    this.#deps.sender.send(run, (upload, sent) => void this.#follow(session, upload, sent));
  }

  async #follow(session: PeerSession, upload: Upload, sent: Promise<number>): Promise<void> {
    const { swarm, uploads } = session;
    const { piece } = upload;
    uploads.set(piece, upload);
    try {
      swarm.count("sent", await swarm.keepOpen(sent));
    } catch (error) {
      const what = { digest: swarm.held.digest, piece, error: errorMessage(error) };
      this.#log.warn("cannot read a stored piece", what);
      if (errorCode(error) === "corrupt") swarm.lost(piece);
      swarm.recheckSent(session);
      if (!upload.stopped) this.#abort(session, piece);
    } finally {
      if (uploads.get(piece) === upload) uploads.delete(piece);
    }
  }

  /** Stops immediately. Data not yet passed to the link is not sent. */
  stop({ uploads }: PeerSession, piece: PieceIndex): void {
    const upload = uploads.get(piece);
    if (upload !== undefined) upload.stopped = true;
    uploads.delete(piece);
  }

  #abort({ swarm, peer }: PeerSession, piece: PieceIndex): void {
    peer.link.send({ type: "abort", channel: swarm.number, piece });
    this.#deps.dispatch({ type: "cancel", swarm: swarm.number, peer: peer.number, piece });
  }
}
