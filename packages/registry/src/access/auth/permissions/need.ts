// The permission that a request on /v2/ requires.

import type { RepositoryName } from "@sampan/oci/model";
import type { RepositoryAction } from "../../../base/index.ts";

export type Need =
  /** GET /v2/: any valid credential. */
  | { readonly type: "version" }
  /** The list of repositories: any valid credential; it shows what the caller may pull. */
  | { readonly type: "catalog" }
  | {
      readonly type: "repository";
      readonly repository: RepositoryName;
      /** All of them are required. A push also requires pull, as docker requests it. */
      readonly actions: readonly RepositoryAction[];
      /** The name stands for another repository, which is authorized later. A token must only list it. */
      readonly isAlias?: boolean;
    };
