// The configured provider: connects to it, stores the tokens of a sign-in, and uses them later to
// ask whether the person still exists. Load this file with `await import`.

import { type Env, err, ok, type Result } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { decodeJwt } from "jose";
import type {
  BearerVerdict,
  ExternalProfile,
  RecheckVerdict,
} from "../../auth/external/login-provider.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Configuration } from "../configuration/configuration.core.ts";
import { readGroupFilter } from "../configuration/configuration.store.ts";
import { readConfigurationSecret } from "../configuration/configuration-secrets.ts";
import { type Claims, profileOf, usedClaims } from "./claims.core.ts";
import {
  type Challenge,
  type ClientFailure,
  connect,
  type OidcClient,
  type Tokens,
  unusableReason,
} from "./client.ts";
import {
  changeGrant,
  findGrant,
  type Grant,
  type GrantId,
  grantPurpose,
  leaseGrant,
  putGrant,
} from "./grants.store.ts";
import type { GroupFilter } from "./group-filter.core.ts";
import { issuerName } from "./issuer-url.core.ts";
import { createIssuers, issuerLimits } from "./issuers.ts";
import { openJson, sealJson } from "./sealed-json.ts";

type Outcome<T> = Promise<Result<T, ClientFailure>>;

export interface OidcProvider {
  /** Returns why the issuer at this URL is not usable, or null. */
  ping(url: string, verifiesCertificate: boolean): Promise<string | null>;
  client(configuration: Configuration): Outcome<OidcClient>;
  /** Completes a sign-in from the callback's query, and stores the person's tokens. */
  signIn(
    configuration: Configuration,
    query: string,
    challenge: Challenge,
  ): Outcome<ExternalProfile>;
  recheck(configuration: Configuration, subject: string): Promise<RecheckVerdict>;
  checkBearer(configuration: Configuration, token: string): Promise<BearerVerdict>;
  /** Returns the person's latest ID token, or null. */
  idTokenOf(id: GrantId): Promise<{ readonly token: string; readonly issuedMs: number } | null>;
  close(): void;
}

/** What a grant holds in encrypted form. */
export interface Secrets extends Tokens {
  /** The claims that only an ID token supplies. A refresh need not return a new ID token. */
  readonly idClaims: Claims;
}

/**
 * Any visitor can cause a code exchange, so exchanges get only half of the connections to the
 * provider. Rechecks need the rest. A sign-in fails at once if the queue is full.
 */
export const exchangeLimits: { readonly running: number; readonly waiting: number } = {
  running: issuerLimits.connections / 2,
  waiting: 32,
};

/** Longer than the four requests of a recheck can take. */
const leaseMs = 60_000;
const leasePollMs = 100;
const leaseWaitMs = 10_000;
/** The lifetime of an access token for which the provider states none. */
const accessMsDefault = 60 * 60_000;

export function createOidcProvider(env: Env, { store }: { readonly store: Store }): OidcProvider {
  const verifying = createIssuers(env);
  const trusting = createIssuers(env, { insecure: true });
  const exchanges = new Semaphore(exchangeLimits.running);
  const seal = (id: GrantId, secrets: Secrets) =>
    sealJson({ env, store }, grantPurpose(id), secrets);
  const groupFilter = () => withSnapshot(store, readGroupFilter);
  const open = (grant: Grant) => openJson<Secrets>(store, grantPurpose(grant), grant.sealed);

  async function client(configuration: Configuration): Outcome<Connection> {
    const connected = await connect(env, configuration.oidc_verify_cert ? verifying : trusting, {
      endpoint: configuration.oidc_endpoint,
      clientId: configuration.oidc_client_id,
      clientSecret: await readConfigurationSecret(store, configuration, "oidc_client_secret"),
    });
    return connected.ok ? ok({ ...connected.value, groupFilter }) : connected;
  }

  async function signIn(
    configuration: Configuration,
    query: string,
    challenge: Challenge,
  ): Outcome<ExternalProfile> {
    const connected = await client(configuration);
    if (!connected.ok) return connected;
    if (exchanges.waiting >= exchangeLimits.waiting) {
      return err({
        code: "unavailable",
        message: "too many sign-ins are waiting for the provider",
      });
    }
    const tokens = await exchanges.run(1, () => connected.value.exchange(query, challenge));
    if (!tokens.ok) return tokens;
    const read = await readClaims(connected.value, configuration, tokens.value, null);
    if (!read.ok) return read;
    const { profile, idClaims } = read.value;
    const id = { issuer: issuerName(configuration.oidc_endpoint), subject: profile.subject };
    const issuedMs = env.clock.now();
    const expiresMs = tokens.value.expiresMs ?? issuedMs + accessMsDefault;
    const sealed = await seal(id, { ...tokens.value, expiresMs, idClaims });
    if (!sealed.ok) return storeBusy;
    const stored = await putGrant(store, { ...id, sealed: sealed.value, issuedMs });
    if (tokens.value.refreshToken === null) {
      env.log.warn(
        "the OIDC provider issued no refresh token, so the user must sign in again when its " +
          "access token expires; oidc_scope needs offline_access, and some providers also need " +
          'oidc_extra_redirect_parms {"prompt":"consent"}',
        { user: profile.name },
      );
    }
    return stored.ok ? ok(profile) : storeBusy;
  }

  /** The caller holds the grant's lease. */
  async function confirm(
    connected: Connection,
    configuration: Configuration,
    grant: Grant,
  ): Outcome<ExternalProfile> {
    const before = await open(grant);
    if (before === null) return revoked("the stored tokens cannot be decrypted");
    const known = { subject: grant.subject, idClaims: before.idClaims };
    if (before.refreshToken === null) {
      if (env.clock.now() >= (before.expiresMs ?? 0)) {
        return revoked("the access token has expired, and there is no refresh token");
      }
      const read = await readClaims(connected, configuration, { ...before, idToken: null }, known);
      if (read.ok) return ok(read.value.profile);
      return read.error.code === "invalid" ? revoked(read.error.message) : read;
    }

    const refreshed = await connected.refresh(before.refreshToken);
    if (!refreshed.ok) return refreshed;
    const save = async (idClaims: Claims) => {
      const sealed = await seal(grant, {
        ...refreshed.value,
        refreshToken: refreshed.value.refreshToken ?? before.refreshToken,
        idToken: refreshed.value.idToken ?? before.idToken,
        idClaims,
      });
      if (!sealed.ok) return sealed;
      return changeGrant(store, grant, {
        sealed: sealed.value,
        issuedMs: env.clock.now(),
        imported: false,
      });
    };
    // The old refresh token may be void now, so the new one is stored before anything else can fail.
    if (!(await save(before.idClaims)).ok) return storeBusy;
    const read = await readClaims(connected, configuration, refreshed.value, known);
    if (!read.ok) return read;
    const { profile, idClaims } = read.value;
    if (JSON.stringify(idClaims) !== JSON.stringify(before.idClaims)) await save(idClaims);
    return ok(profile);
  }

  async function refreshProfile(configuration: Configuration, id: GrantId) {
    const connected = await client(configuration);
    if (!connected.ok) return connected;
    const grant = await waitForLease(env, store, id);
    if (!grant.ok) return grant;
    let isRevoked = false;
    try {
      const confirmed = await confirm(connected.value, configuration, grant.value);
      isRevoked = !confirmed.ok && confirmed.error.code === "revoked";
      return confirmed;
    } finally {
      await changeGrant(store, grant.value, isRevoked ? null : { lease: null });
    }
  }

  return {
    async ping(url, verifiesCertificate) {
      const found = await (verifiesCertificate ? verifying : trusting).discover(url, true);
      return found.ok ? unusableReason(found.value) : found.error.message;
    },
    client,
    signIn,
    async recheck(configuration, subject) {
      const id = { issuer: issuerName(configuration.oidc_endpoint), subject };
      if ((await withSnapshot(store, (reader) => findGrant(reader, id))) === null) {
        return { status: "removed" };
      }
      const confirmed = await refreshProfile(configuration, id);
      if (confirmed.ok) return { status: "active", profile: confirmed.value };
      const { code, message: reason } = confirmed.error;
      if (code !== "revoked") return { status: "unavailable", reason };
      env.log.info("the OIDC provider no longer confirms a user", { subject, reason });
      return { status: "removed" };
    },
    async checkBearer(configuration, token) {
      const connected = await client(configuration);
      const claims = connected.ok ? await connected.value.verify(token, false) : connected;
      if (claims.ok) {
        const { sub: subject, exp } = claims.value;
        const issuedMs = issuedMsOf(claims.value);
        return { status: "valid", subject, issuedMs, expiresMs: Number(exp) * 1000 };
      }
      const { code, message: reason } = claims.error;
      return code === "unavailable" ? { status: "unavailable", reason } : { status: "wrong" };
    },
    async idTokenOf(id) {
      const grant = await withSnapshot(store, (reader) => findGrant(reader, id));
      const token = (grant === null ? null : await open(grant))?.idToken ?? null;
      return token === null ? null : { token, issuedMs: issuedMsOf(decodeJwt(token)) };
    },
    close() {
      verifying.close();
      trusting.close();
    },
  };
}

const storeBusy = err({ code: "unavailable", message: "the metadata store is busy" } as const);

/** Waits for another process that is refreshing the same grant. */
async function waitForLease(env: Env, store: Store, id: GrantId): Outcome<Grant> {
  const leaseId = env.random.uuid();
  const endMs = env.clock.monotonic() + leaseWaitMs;
  while (env.clock.monotonic() < endMs) {
    const nowMs = env.clock.now();
    const wanted = { id: leaseId, untilMs: nowMs + leaseMs };
    const leased = await leaseGrant(store, id, { lease: wanted, nowMs });
    if (leased.ok) return leased;
    if (leased.error.code === "grant-unknown") return revoked("the registry has no tokens");
    await env.clock.sleep(leasePollMs);
  }
  return err({ code: "unavailable", message: "another process is refreshing the user's tokens" });
}

function issuedMsOf({ iat }: Claims): number {
  return typeof iat === "number" ? iat * 1000 : 0;
}

function revoked(message: string): Result<never, ClientFailure> {
  return err({ code: "revoked", message });
}

type Connection = OidcClient & { groupFilter(): Promise<GroupFilter> };

interface Known {
  readonly subject: string;
  readonly idClaims: Claims;
}

/** Verifies the ID token, if there is one, and adds the claims of the UserInfo endpoint. */
async function readClaims(
  client: Connection,
  configuration: Configuration,
  { idToken, accessToken }: Tokens,
  before: Known | null,
): Outcome<{ readonly profile: ExternalProfile; readonly idClaims: Claims }> {
  let known = before;
  if (idToken !== null) {
    const verified = await client.verify(idToken, true);
    if (!verified.ok) return verified;
    known = { subject: verified.value.sub, idClaims: usedClaims(verified.value, configuration) };
  }
  if (known === null || known.subject !== (before ?? known).subject) {
    return err({ code: "invalid", message: "the provider sent no ID token for this user" });
  }
  const { subject, idClaims } = known;
  const info = await client.userInfo(accessToken, subject);
  if (!info.ok) {
    // A new ID token is enough, unless an outage of the endpoint would cost the user their groups.
    const { oidc_groups_claim: groupsClaim } = configuration;
    const lacksGroups = groupsClaim !== "" && !(groupsClaim in idClaims);
    if (idToken === null || (lacksGroups && info.error.code === "unavailable")) return info;
  }
  const infoClaims = (info.ok ? info.value : null) ?? {};
  const onlyInToken = Object.entries(idClaims).filter(([name]) => !(name in infoClaims));
  return ok({
    profile: profileOf(
      subject,
      { ...idClaims, ...infoClaims },
      configuration,
      await client.groupFilter(),
    ),
    idClaims: Object.fromEntries(onlyInToken),
  });
}
