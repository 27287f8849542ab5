// An agent's request for a delta. Both messages require the feature `deltas`.

import type { Digest } from "@sampan/oci/model";
import { digest, list, text, u32, u48 } from "./fields.ts";
import { swarmId } from "./file-messages.ts";
import {
  credential,
  type Forms,
  form,
  nameBytesMax,
  type RequestNumber,
  request,
  ticket,
} from "./forms.ts";

export const deltaBasesMax = 2;

export type DeltaMessage =
  /** Asks for a delta that gives the layer `digest`. The response is `refused` if there is none in time. */
  | {
      readonly type: "find-delta";
      readonly request: RequestNumber;
      readonly registry: string;
      readonly repository: string;
      readonly digest: Digest;
      readonly credential: string;
      /** The repository's layers that the agent has, the likeliest first. */
      readonly bases: readonly Digest[];
      /** How long the agent can wait for the delta to be made. */
      readonly waitMs: number;
    }
  | {
      readonly type: "delta-found";
      readonly request: RequestNumber;
      /** The ID of the delta's own swarm. */
      readonly id: Digest;
      readonly base: Digest;
      readonly bytes: number;
      readonly ticket: Uint8Array;
    };

const name = text(nameBytesMax);

export const deltaForms: Forms<DeltaMessage> = {
  "find-delta": form(224, {
    request,
    registry: name,
    repository: name,
    digest,
    credential,
    bases: list(digest, deltaBasesMax),
    waitMs: u32,
  }),
  "delta-found": form(225, { request, id: swarmId, base: digest, bytes: u48, ticket }),
};
