// The configured provider: connects to it, stores the tokens of a sign-in, and uses them later to
// ask whether the person still exists. Load this file with `await import`.

import { isDeepStrictEqual } from "node:util";
import { type Env, err, ok, type Result } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import {
  type Claims,
  type Configuration,
  claimItems,
  claimOf,
  defaultGroupAgeMs,
  defaultStarts,
  type GroupFilter,
  groupsOf,
  hasOverage,
  issuedMsOf,
  parseGroupAge,
  profileOf,
  readClaimPaths,
  readGroupFilter,
  usedClaims,
  valueAt,
  withoutGroups,
  withSnapshot,
} from "../../base/index.ts";
import type {
  BearerVerdict,
  ExternalProfile,
  RecheckVerdict,
} from "../auth/external/login-provider.ts";
import { readConfigurationSecret } from "../keys/configuration-secrets.ts";
import {
  type Challenge,
  type ClientFailure,
  connect,
  type OidcClient,
  unusableReason,
} from "./client.ts";
import { sparesFrom, sparesMax, type Tokens, withNextSpare } from "./grant-secrets.core.ts";
import { grantIdOf, hashGroup, openGrant, readOwnSecrets, sealGrant } from "./grant-secrets.ts";
import {
  changeGrant,
  findGrant,
  type Grant,
  type GrantId,
  leaseGrant,
  putGrant,
} from "./grants.store.ts";
import { createIssuers, issuerLimits } from "./issuers.ts";
import { createOverageLog, type OverageLog } from "./overage-log.ts";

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
  readonly latestOverage: OverageLog["latest"];
  close(): void;
}

/**
 * Any visitor can cause a code exchange, so exchanges get only half of the connections to the
 * provider. Rechecks need the rest. A sign-in fails at once if the queue is full.
 */
export const exchangeLimits: { readonly running: number; readonly waiting: number } = {
  running: issuerLimits.connections / 2,
  waiting: 32,
};

/** Longer than the four requests of a recheck and the listing of its groups can take. */
const leaseMs = 70_000;
const leasePollMs = 100;
const leaseWaitMs = 10_000;
/** The lifetime of an access token for which the provider states none. */
const accessMsDefault = 60 * 60_000;

export function createOidcProvider(env: Env, { store }: { readonly store: Store }): OidcProvider {
  const verifying = createIssuers(env);
  const trusting = createIssuers(env, { insecure: true });
  const exchanges = new Semaphore(exchangeLimits.running);
  const overages = createOverageLog(env);

  async function client(configuration: Configuration): Outcome<Connection> {
    const connected = await connect(env, configuration.oidc_verify_cert ? verifying : trusting, {
      endpoint: configuration.oidc_endpoint,
      clientId: configuration.oidc_client_id,
      clientSecret: await readConfigurationSecret(store, configuration, "oidc_client_secret"),
    });
    const claimRules = () => readClaimRules(store);
    return connected.ok
      ? ok({ ...connected.value, claimRules, noteGroups: overages.note })
      : connected;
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
    const { profile, idClaims, groupHashes, ignoredItems, claimNames } = read.value;
    for (const item of ignoredItems) env.log.warn(nestingIsOff(item, configuration[item]));
    const { oidc_groups_claim: groupsClaim } = configuration;
    if (groupsClaim !== "" && groupHashes.length === 0 && ignoredItems.length === 0) {
      env.log.info(
        `OIDC sign-in without groups: oidc_groups_claim is ${groupsClaim}, and the provider sent ` +
          `${claimNames.join(", ")}; a nested claim is written as realm_access.roles`,
      );
    }
    const id = grantIdOf(configuration, profile.subject);
    const issuedMs = env.clock.now();
    const expiresMs = tokens.value.expiresMs ?? issuedMs + accessMsDefault;
    const previous = await readOwnSecrets(store, id);
    const spares = previous === null ? [] : sparesFrom(previous, groupHashes);
    const { nonce } = challenge;
    const sealed = await sealGrant({ env, store }, id, {
      ...tokens.value,
      expiresMs,
      idClaims,
      idClaimsMs: issuedMs,
      groupHashes,
      nonce,
      spares,
    });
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

  /** Tries the tokens of one sign-in after another, each under a lease of its own. */
  async function refreshProfile(
    configuration: Configuration,
    id: GrantId,
  ): Outcome<ExternalProfile> {
    const connected = await client(configuration);
    if (!connected.ok) return connected;
    for (let attempt = 0; attempt <= sparesMax; attempt += 1) {
      const grant = await waitForLease(env, store, id);
      if (!grant.ok) return grant;
      let change: Partial<Grant> | null = { lease: null };
      try {
        const confirmed = await confirm(
          { env, store },
          connected.value,
          configuration,
          grant.value,
        );
        if (confirmed.ok) return confirmed;
        const { code, message } = confirmed.error;
        // After a rejection, a spare that fails in another way must not count as an outage.
        if (code === "unavailable" || (code === "invalid" && attempt === 0)) return confirmed;
        const secrets = await openGrant(store, grant.value);
        const next = secrets && withNextSpare(secrets);
        if (next === null) {
          change = null;
          return revoked(message);
        }
        const sealed = await sealGrant({ env, store }, id, next);
        if (!sealed.ok) return storeBusy;
        change = { sealed: sealed.value, lease: null };
      } finally {
        await changeGrant(store, grant.value, change);
      }
    }
    return storeBusy;
  }

  return {
    async ping(url, verifiesCertificate) {
      const found = await (verifiesCertificate ? verifying : trusting).discover(url, true);
      return found.ok ? unusableReason(found.value) : found.error.message;
    },
    client,
    signIn,
    latestOverage: overages.latest,
    async recheck(configuration, subject) {
      const id = grantIdOf(configuration, subject);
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
    close() {
      verifying.close();
      trusting.close();
    },
  };
}

const storeBusy = err({ code: "unavailable", message: "the metadata store is busy" } as const);

async function areGroupsOld(
  store: Store,
  configuration: Configuration,
  { idClaimsMs, nowMs }: { readonly idClaimsMs: number; readonly nowMs: number },
): Promise<boolean> {
  const chosenMs = parseGroupAge(configuration.oidc_groups_max_age);
  const hasPassed = (sinceMs: number) =>
    Math.abs(nowMs - sinceMs) >= (chosenMs ?? defaultGroupAgeMs);
  if (!hasPassed(idClaimsMs)) return false;
  if (chosenMs !== null) return true;
  const start = await withSnapshot(store, (reader) =>
    defaultStarts.readable.get(reader, "oidc_groups_max_age"),
  );
  return hasPassed(start?.ms ?? idClaimsMs);
}

/** The caller holds the grant's lease. */
async function confirm(
  { env, store }: { readonly env: Env; readonly store: Store },
  connected: Connection,
  configuration: Configuration,
  grant: Grant,
): Outcome<ExternalProfile> {
  const before = await openGrant(store, grant);
  if (before === null) return revoked("the stored tokens cannot be decrypted");
  const nowMs = env.clock.now();
  const { idClaimsMs = nowMs } = before;
  // Without a new ID token, the registry cannot learn that the person has left one of its groups.
  const isOld = await areGroupsOld(store, configuration, { idClaimsMs, nowMs });
  const known = {
    subject: grant.subject,
    idClaims: isOld ? withoutGroups(before.idClaims, configuration) : before.idClaims,
  };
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
  const isRenewed = refreshed.value.idToken !== null;
  const save = async (learned: Partial<Pick<ReadClaims, "idClaims" | "groupHashes">>) => {
    const sealed = await sealGrant({ env, store }, grant, {
      ...before,
      ...refreshed.value,
      refreshToken: refreshed.value.refreshToken ?? before.refreshToken,
      idToken: refreshed.value.idToken ?? before.idToken,
      idClaimsMs: isRenewed ? nowMs : idClaimsMs,
      ...learned,
    });
    if (!sealed.ok) return sealed;
    return changeGrant(store, grant, {
      sealed: sealed.value,
      issuedMs: env.clock.now(),
      imported: false,
    });
  };
  // The old refresh token may be void now, so the new one is stored before anything else can fail.
  if (!(await save({})).ok) return storeBusy;
  const read = await readClaims(connected, configuration, refreshed.value, known);
  if (!read.ok) return read;
  const { profile, idClaims, groupHashes } = read.value;
  if (isOld && !isRenewed && groupsOf(before.idClaims, configuration).length > 0) {
    env.log.warn(
      "OIDC groups have expired, because no refresh brought an ID token within " +
        "oidc_groups_max_age; the user must sign in to the portal again",
      { user: profile.name },
    );
  }
  const isSame = isDeepStrictEqual([idClaims, groupHashes], [before.idClaims, before.groupHashes]);
  if (!isSame) await save({ idClaims, groupHashes });
  return ok(profile);
}

function readClaimRules(store: Store): Promise<ClaimRules> {
  return withSnapshot(store, async (reader) => {
    const [filter, paths] = await Promise.all([readGroupFilter(reader), readClaimPaths(reader)]);
    return { filter, paths };
  });
}

function nestingIsOff(item: string, path: string): string {
  return (
    `${item} names a nested claim, which is ignored because an earlier release stored the ` +
    `setting; to use it, run: sampan config set ${item} ${path}`
  );
}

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

function revoked(message: string): Result<never, ClientFailure> {
  return err({ code: "revoked", message });
}

interface ClaimRules {
  readonly filter: GroupFilter;
  readonly paths: readonly string[];
}

interface Connection extends OidcClient {
  claimRules(): Promise<ClaimRules>;
  readonly noteGroups: OverageLog["note"];
}

interface ReadClaims {
  readonly profile: ExternalProfile;
  readonly idClaims: Claims;
  readonly groupHashes: readonly string[];
  /** The settings that name a nested claim of this user, but for which nesting is off. */
  readonly ignoredItems: readonly (typeof claimItems)[number][];
  readonly claimNames: readonly string[];
}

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
): Outcome<ReadClaims> {
  const { filter, paths } = await client.claimRules();
  let known = before;
  let tokenClaims: Claims = {};
  if (idToken !== null) {
    const verified = await client.verify(idToken, true);
    if (!verified.ok) return verified;
    tokenClaims = verified.value;
    known = {
      subject: verified.value.sub,
      idClaims: usedClaims(tokenClaims, configuration, paths),
    };
  }
  if (known === null || known.subject !== (before ?? known).subject) {
    return err({ code: "invalid", message: "the provider sent no ID token for this user" });
  }
  const { subject, idClaims } = known;
  const info = await client.userInfo(accessToken, subject);
  if (!info.ok) {
    // A new ID token is enough, unless an outage of the endpoint would cost the user their groups.
    const { oidc_groups_claim: groupsClaim } = configuration;
    const lacksGroups = groupsClaim !== "" && claimOf(idClaims, groupsClaim) === undefined;
    if (idToken === null || (lacksGroups && info.error.code === "unavailable")) return info;
  }
  const allInfo = (info.ok ? info.value : null) ?? {};
  const infoClaims = usedClaims(allInfo, configuration, paths);
  const claims = { ...idClaims, ...infoClaims };
  const fetched = hasOverage(claims, configuration)
    ? await client.overageGroups(accessToken)
    : null;
  // An outage confirms nothing, so the stored roles last only as long as in any outage of the provider.
  // A refusal is permanent, and must not cost the user the roles that need no group.
  if (fetched?.ok) claims[configuration.oidc_groups_claim] = fetched.value;
  else if (fetched?.error.code === "unavailable") return err(fetched.error);
  const profile = profileOf(subject, claims, configuration, filter);
  client.noteGroups(profile, fetched);
  const isIgnored = (name: string) =>
    claimOf(claims, name) === undefined &&
    [tokenClaims, allInfo].some((source) => valueAt(source, name) !== undefined);
  const onlyInToken = Object.entries(idClaims).filter(([name]) => !(name in infoClaims));
  return ok({
    profile,
    idClaims: Object.fromEntries(onlyInToken),
    groupHashes: groupsOf(claims, configuration).map(hashGroup).sort(),
    ignoredItems: claimItems.filter((item) => isIgnored(configuration[item])),
    claimNames: Object.keys({ ...tokenClaims, ...allInfo }),
  });
}
