// PD's keyspace service, from which clients load keyspaces. Only the HTTP API creates them.

import type { Keyspace } from "../../proto/keyspacepb.ts";
import { ErrorType } from "../../proto/pdpb/header.ts";
import type { Handlers } from "../../rpc/handlers.ts";
import type { KeyspaceRecord, Keyspaces } from "../keyspaces.ts";
import type { Headers } from "./header.ts";

export function keyspaceHandlers(
  headers: Headers,
  keyspaces: Keyspaces,
): Handlers<typeof Keyspace.methods> {
  const loaded = (keyspace: KeyspaceRecord | null, asked: string) =>
    keyspace === null
      ? headers.refused(ErrorType.entryNotFound, `keyspace ${asked} does not exist`)
      : { keyspace };
  return {
    LoadKeyspace: headers.checked(({ name }) => loaded(keyspaces.byName(name), name)),
    LoadKeyspaceByID: headers.checked(({ id }) => loaded(keyspaces.byId(id), `ID ${id}`)),
    GetAllKeyspaces: headers.checked(({ startId, limit }) => ({
      keyspaces: keyspaces.list(startId, limit),
    })),
  };
}
