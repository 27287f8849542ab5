// The ranges that this node's readers need from one swarm. Passes them to the mesh and to the
// neighbours, including those that join later.

import type { Demand, MeshEvent, PeerNumber, PieceRun, SwarmNumber } from "../core/index.ts";
import type { PeerSession } from "./peer-session.ts";
import type { PieceVerifier } from "./piece-verifier.ts";

/** Maximum unfinished ranges. With more, the whole blob is downloaded. */
const runsMax = 256;

const noPieces: PieceRun = { first: 0, count: 0 };

export interface DemandsDeps {
  readonly swarm: SwarmNumber;
  readonly verifier: Pick<PieceVerifier, "mayShare">;
  readonly sessions: ReadonlyMap<PeerNumber, PeerSession>;
  readonly dispatch: (event: MeshEvent) => void;
}

export class Demands {
  readonly #deps: DemandsDeps;
  /** Until a reader decides, the whole blob is downloaded. `whole` is final. */
  #mode: "undecided" | "on-demand" | "whole" = "undecided";
  #runs: PieceRun[] = [];

  constructor(deps: DemandsDeps) {
    this.#deps = deps;
  }

  get isOnDemand(): boolean {
    return this.#mode === "on-demand";
  }

  wantOnly(run: PieceRun): void {
    const isFirst = this.#mode === "undecided";
    if (isFirst) this.#mode = "on-demand";
    if ([...this.#deps.sessions.values()].some(cannotServeOnDemand)) this.wantAll();
    else if (isFirst) this.#announce(noPieces);
    this.wantFirst(run);
  }

  wantFirst(run: PieceRun): void {
    if (this.#isFinished(run)) return;
    this.#runs = this.#runs.filter((earlier) => !this.#isFinished(earlier));
    if (this.#runs.length === runsMax) {
      this.wantAll();
      return;
    }
    this.#runs.push(run);
    this.#announce(run);
  }

  wantAll(): void {
    const wasOnDemand = this.isOnDemand;
    this.#mode = "whole";
    if (wasOnDemand) this.#announce(noPieces);
  }

  /** Makes sure that a piece that a reader is waiting for will be downloaded. */
  need(piece: number): void {
    if (!this.isOnDemand) return;
    const run = { first: piece, count: 1 };
    const isPending = this.#runs.some(
      ({ first, count }) => first <= piece && piece < first + count,
    );
    // A pending run may include a piece that was stored and then found corrupt.
    if (isPending)
      this.#deps.dispatch({ type: "demand", swarm: this.#deps.swarm, ...run, only: true });
    else this.wantFirst(run);
  }

  joined(session: PeerSession): void {
    if (this.isOnDemand && cannotServeOnDemand(session)) this.wantAll();
    const only = this.isOnDemand;
    const runs = this.#runs.filter((run) => !this.#isFinished(run));
    if (only && runs.length === 0) runs.push(noPieces);
    for (const run of runs) this.#send(session, { ...run, only });
  }

  #announce(run: PieceRun): void {
    const { sessions, swarm, dispatch } = this.#deps;
    const demand = { ...run, only: this.isOnDemand };
    for (const session of sessions.values()) this.#send(session, demand);
    dispatch({ type: "demand", swarm, ...demand });
  }

  #send({ peer: { link }, claim }: PeerSession, demand: Demand): void {
    if (claim === null || !link.supports("want")) return;
    link.send({ type: "want", channel: this.#deps.swarm, ...demand });
  }

  /** A withheld piece is unfinished, because a supernode must read it to sign its hash. */
  #isFinished({ first, count }: PieceRun): boolean {
    for (let piece = first; piece < first + count; piece++) {
      if (!this.#deps.verifier.mayShare(piece)) return false;
    }
    return true;
  }
}

/** A supernode without the feature would offer the same unwanted piece forever. */
function cannotServeOnDemand({ peer: { link } }: PeerSession): boolean {
  return link.role === "supernode" && !link.supports("want");
}
