// The swarm's certificate authority, which the supernodes store and rotate.

import type { Result } from "@sampan/env";
import type { ApiKey } from "../../base/index.ts";

export interface SwarmKeys {
  /** Returns no keys if there is no supernode. */
  list(): Promise<readonly ApiKey[]>;
  /** Starts a rotation. The error is one line for the operator. */
  rotate(options: { readonly revoke: boolean }): Promise<Result<null, string>>;
}
