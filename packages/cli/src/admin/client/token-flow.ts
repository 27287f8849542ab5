// Takes Docker's steps to a token, anonymously, and records what happens.

import { errorMessage } from "@sampan/env";
import { parseChallenges } from "@sampan/oci/remote";
import { lineOf } from "./paths.ts";
import { fieldOf, type Probe, type Probed, startProbing } from "./probe.ts";

const redirectsMax = 3;

export interface TokenFlow {
  readonly url: string;
  /** Empty if the server asks for no token. */
  readonly realm: string;
  /** Null if the server does not report it, like Harbor. */
  readonly hasExternalUrl: boolean | null;
  readonly isOtherHost: boolean;
  /** The URL has https, and the realm http. */
  readonly isDowngrade: boolean;
  /** A clause about the realm, such as `returns 404`. Null if it works or was not tried. */
  readonly realmFailure: string | null;
  readonly losesAuthorization: boolean;
}

export async function followTokenFlow(url: string): Promise<TokenFlow> {
  const probe = startProbing();
  const [anonymous, invalid, connection] = await Promise.all([
    probe(`${url}/v2/`),
    probe(`${url}/v2/`, "probe"),
    probe(`${url}${lineOf("GET /system/connection").path}`, "probe"),
  ]);
  const reported = fieldOf(connection, "has_external_url");
  const hasExternalUrl = typeof reported === "boolean" ? reported : null;
  const challenge = challengeOf(anonymous);
  const realm = challenge?.get("realm") ?? "";
  const target = URL.parse(realm);
  const { protocol, host } = new URL(url);
  const isOtherHost =
    realm !== "" && URL.parse(`${protocol}//${target?.host ?? ""}`)?.host !== host;
  const isDowngrade = protocol === "https:" && target?.protocol === "http:";
  const needsTrial = realm !== "" && !isDowngrade && !(isOtherHost && hasExternalUrl === false);
  target?.searchParams.set("service", challenge?.get("service") ?? "");
  const realmFailure = needsTrial ? await tryRealm(probe, url, target) : null;
  // A proxy may treat /v2/ differently. There, Sampan names an error if it receives a bad token.
  const losesAuthorization =
    challenge !== null &&
    hasExternalUrl !== null &&
    (fieldOf(connection, "has_authorization") === false ||
      challengeOf(invalid)?.has("error") === false);
  return { url, realm, hasExternalUrl, isOtherHost, isDowngrade, realmFailure, losesAuthorization };
}

async function tryRealm(
  probe: Probe,
  url: string,
  realm: URL | null,
  redirects = 0,
): Promise<string | null> {
  if (realm === null || !/^https?:$/.test(realm.protocol)) return "is not an http or https URL";
  const issued = await probe(realm.href);
  // A server that hangs or is overloaded has no wrong realm.
  const isOwn = realm.origin === url;
  if (!issued.ok) return isOwn ? null : `is unreachable from here (${errorMessage(issued.error)})`;
  const { status, headers } = issued.value;
  const location = headers.get("location");
  if (location !== null && status >= 300 && status < 400 && redirects < redirectsMax) {
    return tryRealm(probe, url, URL.parse(location, realm.href), redirects + 1);
  }
  // Harbor asks for a password if the request has no scope.
  if (status === 401 || status === 429 || (isOwn && status === 503)) return null;
  const token = fieldOf(issued, "token") ?? fieldOf(issued, "access_token");
  if (typeof token !== "string") return `returns ${status} and no token`;
  const isForeign = challengeOf(await probe(`${url}/v2/`, token))?.get("error") === "invalid_token";
  return isForeign ? "issues tokens that this registry rejects" : null;
}

function challengeOf(probed: Probed): ReadonlyMap<string, string> | null {
  if (!probed.ok || probed.value.status !== 401) return null;
  const challenges = parseChallenges(probed.value.headers.get("www-authenticate") ?? "");
  return challenges.find(({ scheme }) => scheme === "bearer")?.parameters ?? null;
}
