// The login of a reporter that is installed together with the registry, before any robot can exist.
// It is a shared token, and only the report routes accept it.

import { hash, timingSafeEqual } from "node:crypto";
import { type Identity, parseAuthorization, type Route } from "../../access/index.ts";

export interface ReporterTokenDeps {
  /** Returns the current token. Absent if there is none. */
  readonly readReporterToken?: (() => Promise<string>) | undefined;
}

/** It has no record, and no stored robot has its ID. */
export const reporterIdentity = {
  type: "robot",
  name: "reporter",
  id: 0,
  grants: [{ kind: "system", permissions: ["running:create"] }],
} as const satisfies Identity;

/** Lets the routes also accept the token, as the password of `reporter`. */
export function withReporterToken(
  { readReporterToken }: ReporterTokenDeps,
  routes: readonly Route[],
): readonly Route[] {
  if (readReporterToken === undefined) return routes;
  const identify = async (authorization: string): Promise<Identity | null> => {
    const given = parseAuthorization(authorization);
    if (given?.type !== "basic" || given.user !== reporterIdentity.name) return null;
    const isRight = timingSafeEqual(
      hash("sha256", given.password, "buffer"),
      hash("sha256", await readReporterToken(), "buffer"),
    );
    return isRight ? reporterIdentity : null;
  };
  return routes.map((route) => ({ ...route, identify }));
}
