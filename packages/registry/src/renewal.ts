// What a server gets from `createRegistry`, and the instance behind it, which recovery may replace.

import type { BackupSource } from "@sampan/backup/source";
import type { OpenLocalRepository } from "./content/repositories/local-repository.ts";
import type { Distribution } from "./distribution/distribution.ts";
import type { PieceLists } from "./distribution/piece-hashing.ts";
import type { Renewable, Renewing } from "./features/recovery/renewal.ts";
import type { Replication } from "./features/replication/replication.ts";

export interface Instance extends Renewable {
  /** Returns true if anonymous access is off. */
  requiresLogin(): Promise<boolean>;
  /** The /v2/ API without sockets, for tests and simulation. */
  readonly distribution: Distribution;
  /** Reads and writes a repository of this registry in process. */
  readonly localRepository: OpenLocalRepository;
  /** Reads a backup in process. */
  readonly backupSource: BackupSource;
  /** The operations of replication without HTTP, for tests and simulation. */
  readonly replication: Replication;
  /** The piece hashes of blobs, for a supernode in this process. */
  readonly pieceLists: PieceLists;
}

export type Registry = Renewing<Instance>;
