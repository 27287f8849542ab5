// The authorization code flow with PKCE, the choice of a user name, and logout. The state of a
// sign-in is in an encrypted cookie, so a visitor stores nothing and any registry can continue it.

import { ok, type Result } from "@sampan/env";
import {
  type ApiOidcError,
  type ApiOidcOnboard,
  type CommitFailure,
  issuedMsOf,
  unverifiedClaims,
} from "../../base/index.ts";
import { commitFailed, csrfHeader, failed } from "../api/failure.ts";
import { type ApiReply, type ApiRequest, type Context, read } from "../api/route.ts";
import type { ActiveProvider } from "../auth/external/external-logins.ts";
import type { Identity } from "../auth/identity.ts";
import { csrfTokenOf, sessionCookie, sessionIn } from "../auth/sessions.ts";
import { endIdTokens } from "../users/external-users.store.ts";
import { userNameProblem } from "../users/user-profile.core.ts";
import { findUserById } from "../users/users.store.ts";
import { findUnmovedAccount } from "./account-moves.ts";
import type { Challenge } from "./client.ts";
import { signInMs } from "./keep-alive.job.ts";
import { openLogoutHint, sealLogoutHint } from "./logout-hint.ts";
import type { OidcProvider } from "./provider.ts";
import { configuredParameters, portalPath } from "./redirects.core.ts";
import { openJson, sealJson } from "./sealed-json.ts";

export interface OidcDeps {
  provider(): Promise<OidcProvider>;
}

export type StartRequest = ApiRequest<unknown, { readonly redirect_url?: string }>;
export type OnboardRequest = ApiRequest<unknown, unknown, ApiOidcOnboard>;

/** The content of the cookie at each step. */
interface Steps {
  readonly "sign-in": Challenge & { readonly next: string };
  readonly onboard: { readonly subject: string; readonly nonce: string };
}

const notInUse = failed("precondition", "OIDC sign-in is off; set auth_mode to oidc_auth");

export async function start(
  context: Context,
  request: StartRequest,
  deps: OidcDeps,
): Promise<ApiReply> {
  const active = await activeOidc(context);
  if (active === null) return notInUse;
  const next = portalPath(request.query.redirect_url ?? "");
  if (next === null) return failed("bad-request", "redirect_url must be a path on this registry");
  const client = await (await deps.provider()).client(active.configuration);
  if (!client.ok) return signInFailed(context, "unavailable", next, client.error.message);
  const random = () => Buffer.from(context.env.random.bytes(32)).toString("base64url");
  const redirectUri = `${context.originOf(request.headers)}/c/oidc/callback`;
  const challenge = { state: random(), nonce: random(), verifier: random(), redirectUri };
  const cookie = await stepCookie(context, request, active, ["sign-in", { ...challenge, next }]);
  if (!cookie.ok) return commitFailed(cookie.error);
  const url = client.value.authorizationUrl(challenge, configuredParameters(active.configuration));
  return redirect(url, { "Set-Cookie": cookie.value });
}

export async function callback(
  context: Context,
  request: ApiRequest,
  deps: OidcDeps,
): Promise<ApiReply> {
  const active = await activeOidc(context);
  if (active === null) return notInUse;
  const { searchParams: query } = new URL(request.url, "http://registry.invalid");
  const flow = await readStep(context, request, active, "sign-in");
  if (flow === null || flow.state !== query.get("state")) return toSignInPage("state", null);
  const { next, nonce } = flow;
  if (query.has("error")) {
    const reason = `${query.get("error")} ${query.get("error_description") ?? ""}`.slice(0, 300);
    const code = query.get("error") === "access_denied" ? "denied" : "rejected";
    return signInFailed(context, code, next, `the provider returned ${reason.trim()}`);
  }
  const profile = await (await deps.provider()).signIn(active.configuration, `${query}`, flow);
  if (!profile.ok) {
    const { code, message } = profile.error;
    return signInFailed(context, code === "unavailable" ? code : "rejected", next, message);
  }

  const { subject, name } = profile.value;
  const source = { provider: "oidc", issuer: active.issuer } as const;
  const { external } = context.auth;
  const askForName = async (): Promise<ApiReply> => {
    const cookie = await stepCookie(context, request, active, ["onboard", { subject, nonce }]);
    if (!cookie.ok) return signInFailed(context, "unavailable", next, storeBusy);
    const page = `/oidc-onboard?${new URLSearchParams({ username: name, redirect_url: next })}`;
    return redirect(page, { "Set-Cookie": cookie.value });
  };
  const isNew = (await external.find(source, subject)) === null;
  const unmoved = isNew ? await findUnmovedAccount(context.store, profile.value) : null;
  // A concurrent sign-in may just have created the account.
  if (unmoved !== null && unmoved.external.issuer !== active.issuer) {
    const { issuer } = unmoved.external;
    const reason =
      `the account ${unmoved.name} belongs to the issuer ${issuer}; if that is the provider's ` +
      `old URL, run: sampan oidc move-accounts ${issuer}; otherwise delete the account`;
    return signInFailed(context, "moved", next, reason);
  }
  if (isNew && !active.configuration.oidc_auto_onboard) return askForName();
  const signedIn = await external.signInExternal(source, profile.value);
  if (signedIn.ok) {
    const hint = await sealLogoutHint(context, active.configuration, { subject, nonce });
    const headers = await beginSession(context, request, signedIn.value.identity, hint);
    if (headers !== null) return redirect(next, headers);
    return signInFailed(context, "unavailable", next, storeBusy);
  }
  const { error } = signedIn;
  if (error.code === "user-disabled") return toSignInPage("disabled", next);
  if (error.code !== "account-refused") {
    return signInFailed(context, "unavailable", next, storeBusy);
  }
  if (error.field === "name") return askForName();
  return signInFailed(context, "rejected", next, error.message);
}

export async function onboard(
  context: Context,
  request: OnboardRequest,
  deps: OidcDeps,
): Promise<ApiReply> {
  const active = await activeOidc(context);
  if (active === null) return notInUse;
  const source = { provider: "oidc", issuer: active.issuer } as const;
  const { external } = context.auth;
  const expired = failed("precondition", "the sign-in has expired; sign in again");
  const step = await readStep(context, request, active, "onboard");
  // Once the account exists, a copy of the cookie must not open another session.
  if (step === null || (await external.find(source, step.subject)) !== null) return expired;
  // The provider may have removed the person while the form was open.
  const verdict = await (await deps.provider()).recheck(active.configuration, step.subject);
  if (verdict.status === "removed") return expired;
  if (verdict.status === "unavailable") {
    context.env.log.warn("OIDC sign-in failed", { reason: verdict.reason });
    return failed("unavailable", "cannot reach the login provider; try again");
  }
  const profile = { ...verdict.profile, name: request.body.username.trim() };
  const signedIn = await external.signInExternal(source, profile);
  if (!signedIn.ok) {
    const { error } = signedIn;
    if (error.code === "user-disabled") return expired;
    if (error.code !== "account-refused") return commitFailed(error);
    const isValid = userNameProblem(profile.name) === null;
    return failed(isValid ? "conflict" : "bad-request", error.message);
  }
  const hint = await sealLogoutHint(context, active.configuration, step);
  const headers = await beginSession(context, request, signedIn.value.identity, hint);
  return headers === null ? expired : { status: 200, headers, body: null };
}

/**
 * Ends the session. With `oidc_logout`, the browser then goes to the provider's logout page, with the ID
 * token of its own sign-in or with none. The user's grant stays, for their other sessions and credentials.
 */
export async function logout(
  context: Context,
  request: ApiRequest,
  deps: OidcDeps,
): Promise<ApiReply> {
  const { sessions } = context.auth;
  const headers = { "Set-Cookie": sessionCookie(null, isSecure(context, request)) };
  const home = redirect("/sign-in", headers);
  const secret = sessionIn(request.headers.cookie);
  if (secret === null) return home;
  const identity = await sessions.identify(secret, false);
  const ended = await sessions.end(secret);
  if (!ended.ok) return commitFailed(ended.error);
  const active = await activeOidc(context);
  if (identity?.type !== "user" || active?.configuration.oidc_logout !== true) return home;
  const user = await read(context, (reader) => findUserById(reader, identity.id));
  if (user?.external?.provider !== "oidc") return home;
  const client = await (await deps.provider()).client(active.configuration);
  if (!client.ok) return home;
  const back = `${context.originOf(request.headers)}/sign-in`;
  const stored = { subject: user.external.subject, sealed: ended.value?.logoutHint };
  const hint = await openLogoutHint(context.store, active.configuration, stored);
  const url = client.value.logoutUrl(hint, back);
  if (url === null) return home;
  if (hint !== null) {
    // The URL stays in the browser's history, so its ID token must not work as a bearer token.
    const issuedMs = issuedMsOf(unverifiedClaims(hint));
    const saved = await endIdTokens(context.store, { id: user.id, issuedMs });
    if (!saved.ok) return commitFailed(saved.error);
  }
  return redirect(url, headers);
}

async function activeOidc({ auth }: Context): Promise<ActiveProvider | null> {
  const active = await auth.external.active();
  return active?.provider.name === "oidc" ? active : null;
}

/** Returns the headers that give the browser its session, or null if the store is busy. */
async function beginSession(
  context: Context,
  request: ApiRequest,
  identity: Identity,
  logoutHint: string | null,
): Promise<Record<string, string> | null> {
  const begun = await context.auth.sessions.begin(identity, logoutHint ?? undefined);
  if (!begun.ok) return null;
  if (identity.type === "user") request.noteUser?.(identity.name);
  return {
    // The names differ in case, so that the response has both headers.
    "Set-Cookie": sessionCookie(begun.value, isSecure(context, request)),
    "set-cookie": cookieOf(context, request, ""),
    [csrfHeader]: csrfTokenOf(begun.value),
  };
}

function isSecure(context: Context, { headers }: ApiRequest): boolean {
  return context.originOf(headers).startsWith("https:");
}

/** Over HTTPS, the prefix keeps a neighbouring host from planting a sign-in of its own. */
function cookieName(context: Context, request: ApiRequest): string {
  return isSecure(context, request) ? "__Host-oidc" : "oidc";
}

/** An empty value deletes the cookie. */
function cookieOf(context: Context, request: ApiRequest, value: string): string {
  const attributes = `Max-Age=${value === "" ? 0 : signInMs / 1000}; Path=/; HttpOnly; SameSite=Lax`;
  const secure = isSecure(context, request) ? "; Secure" : "";
  return `${cookieName(context, request)}=${value}; ${attributes}${secure}`;
}

async function stepCookie<Step extends keyof Steps>(
  context: Context,
  request: ApiRequest,
  { issuer }: ActiveProvider,
  [step, content]: readonly [Step, Steps[Step]],
): Promise<Result<string, CommitFailure>> {
  const expiresMs = context.env.clock.now() + signInMs;
  const sealed = await sealJson(context, `${step} ${issuer}`, { ...content, expiresMs });
  return sealed.ok ? ok(cookieOf(context, request, sealed.value)) : sealed;
}

/** Returns null if the cookie is missing, has expired, or is for another step or issuer. */
async function readStep<Step extends keyof Steps>(
  context: Context,
  request: ApiRequest,
  { issuer }: ActiveProvider,
  step: Step,
): Promise<Steps[Step] | null> {
  const start = `${cookieName(context, request)}=`;
  const cookie = request.headers.cookie?.split(/;\s*/).find((each) => each.startsWith(start));
  if (cookie === undefined) return null;
  type Content = Steps[Step] & { readonly expiresMs: number };
  const sealed = cookie.slice(start.length);
  const content = await openJson<Content>(context.store, `${step} ${issuer}`, sealed, {
    isFromClient: true,
  });
  return content !== null && content.expiresMs > context.env.clock.now() ? content : null;
}

function redirect(location: string, headers: Record<string, string> = {}): ApiReply {
  const all = { Location: location, "Cache-Control": "no-store", ...headers };
  return { status: 302, headers: all, body: null };
}

const storeBusy = "the metadata store is busy";

function signInFailed(context: Context, code: ApiOidcError, next: string, reason: string) {
  context.env.log.warn("OIDC sign-in failed", { reason });
  return toSignInPage(code, next);
}

function toSignInPage(code: ApiOidcError, next: string | null): ApiReply {
  const query = new URLSearchParams({ oidc_error: code, ...(next === null ? {} : { next }) });
  return redirect(`/sign-in?${query}`);
}
