// Completes the `oci://` URL of `dfget` with the saved login and the connection settings.

import type { Env } from "@sampan/env";
import { formatReference, type RepositoryName } from "@sampan/oci/model";
import type { Remote } from "@sampan/oci/remote";
import type { Terminal } from "../terminal.ts";
import { connect, credentialsFor, readCa } from "./connection.ts";
import { parseLocation } from "./location.ts";

export interface ArtifactFlags {
  readonly plainHttp: boolean;
  readonly caFile: string | undefined;
}

export interface GetArtifact {
  readonly registry: string;
  readonly repository: RepositoryName;
  readonly reference: string;
  readonly credential: string;
  connect(env: Env, connections: number): Promise<Remote>;
}

/** `text` is the URL without its scheme. */
export async function readArtifact(
  terminal: Terminal,
  text: string,
  { caFile, plainHttp }: ArtifactFlags,
): Promise<GetArtifact> {
  const location = parseLocation(text, "the artifact", { plainHttp, tls: caFile !== undefined });
  const ca = caFile === undefined ? null : await readCa(caFile);
  const credentials = await credentialsFor(terminal, location);
  const { identityToken, password, username } = credentials ?? {};
  // An agent takes an identity token in the form of Docker's credential helpers.
  const pair = identityToken === undefined ? `${username}:${password}` : `<token>:${identityToken}`;
  const settings = { location, credentials, ca, insecure: false, certDir: null };
  return {
    registry: location.host.toLowerCase(),
    repository: location.repository,
    reference: location.reference === null ? "latest" : formatReference(location.reference),
    credential: credentials === null ? "" : `Basic ${Buffer.from(pair).toString("base64")}`,
    connect: (env, connections) => connect(env, { ...settings, connections }),
  };
}
