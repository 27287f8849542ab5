// Carries out the proof of possession that core/blob-access.ts requires of a client's registry.

import { type Env, IoError } from "@sampan/env";
import { admission, type Claim } from "../../core/blob-access.ts";
import { canonicalName } from "../../source/registry-location.ts";
import { givesSameParts } from "../../source/same-parts.ts";
import type { Source } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Permission } from "../access/permissions.ts";
import type { Download } from "./download.ts";

type ProvingSource = Pick<Source, "read" | "hasProved" | "markProved">;

export class Admissions {
  readonly #env: Env;
  readonly #source: ProvingSource;
  /** The repositories whose proof is recorded once the blob is complete. */
  readonly #unrecorded = new WeakMap<Download, Set<string>>();

  constructor(env: Env, source: ProvingSource) {
    this.#env = env;
    this.#source = source;
  }

  /** Lets the clients of the caller's registry read the blob, or throws IoError `unproved`. */
  async admit(download: Download, caller: BlobRequest, permission: Permission): Promise<void> {
    const { membership } = download;
    const { held } = membership;
    const registry = caller.registry.toLowerCase();
    const isProven = permission.ticket !== null && membership.isGrantedBy(permission.ticket);
    const ticket = permission.ticket === null ? "none" : isProven ? "proven" : "unproven";
    const claim = (): Claim => ({ registry, ticket, hasStoredPieces: held.have.count > 0 });
    let verdict = admission(download.state, claim());
    if (verdict === "compare") {
      const { signal } = new AbortController();
      const areSame = await givesSameParts(
        this.#env.random,
        { caller, held, source: this.#source },
        signal,
      );
      // The comparison drops corrupt pieces, and another registry may be accepted meanwhile.
      verdict = admission(download.state, {
        ...claim(),
        comparison: areSame ? "same" : "different",
      });
      if (verdict === "refuse" && !areSame) download.dispatch({ type: "proof-failed" });
    }
    if (verdict !== "accept") throw unproved(caller);
    download.dispatch({ type: "admitted", registry, ticket });
    this.#record(download, caller);
  }

  #record(download: Download, caller: BlobRequest): void {
    const name = canonicalName(caller);
    const names = this.#unrecorded.get(download) ?? new Set<string>();
    if (names.has(name)) return;
    this.#unrecorded.set(download, names.add(name));
    void download.membership.complete.then((isWhole) => {
      names.delete(name);
      if (isWhole && download.mayServe(caller, false).type === "yes")
        this.#source.markProved?.(caller);
    });
  }
}

export function unproved({ digest, registry }: BlobRequest): IoError {
  return new IoError("unproved", `${registry} did not prove that it has ${digest}`);
}
