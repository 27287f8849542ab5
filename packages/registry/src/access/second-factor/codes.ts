// Makes and reads one-time passwords (RFC 6238) and recovery codes. The libraries load on first use.

import { hash } from "node:crypto";
import type { Env } from "@sampan/env";
import type { ApiAuthenticatorKey } from "../../base/index.ts";

const keyBytes = 20;
const qrBorder = 4;
const recoveryCodeCount = 10;
/** 20 characters from these 32 give 100 bits, so a fast hash protects a code. */
const recoveryAlphabet = "23456789abcdefghijkmnpqrstuvwxyz";
const recoveryGroups = 4;
const recoveryGroupChars = 5;
/** Keeps the URI within the capacity of a QR code. */
const labelCharsMax = 100;

/** `account` is the name that the authenticator shows. */
export async function makeKey(env: Env, account: string): Promise<ApiAuthenticatorKey> {
  const [{ Secret, TOTP }, { encode }] = await Promise.all([import("otpauth"), import("uqr")]);
  const secret = Secret.fromHex(Buffer.from(env.random.bytes(keyBytes)).toString("hex"));
  const label = [...account].slice(0, labelCharsMax).join("");
  const uri = new TOTP({ issuer: "Sampan", label, secret }).toString();
  const qr = encode(uri, { border: qrBorder }).data.map((row) => row.map(Number).join(""));
  return { secret: secret.base32, uri, qr };
}

/** Returns the code's time step if that is the current one or next to it, and otherwise null. */
export async function stepOf(secret: string, code: string, nowMs: number): Promise<number | null> {
  const token = normalize(code);
  if (!/^\d{6}$/.test(token)) return null;
  const { TOTP } = await import("otpauth");
  const totp = new TOTP({ secret });
  const delta = totp.validate({ token, timestamp: nowMs, window: 1 });
  return delta === null ? null : totp.counter({ timestamp: nowMs }) + delta;
}

export function makeRecoveryCodes({ random }: Env): string[] {
  const character = () => recoveryAlphabet.charAt(random.int(recoveryAlphabet.length));
  const group = () => Array.from({ length: recoveryGroupChars }, character).join("");
  const code = () => Array.from({ length: recoveryGroups }, group).join("-");
  return Array.from({ length: recoveryCodeCount }, code);
}

export function recoveryHashOf(code: string): string {
  return hash("sha256", normalize(code), "base64url");
}

/** People type spaces and capitals, and a Chinese keyboard gives full-width digits. */
function normalize(code: string): string {
  return code.normalize("NFKC").toLowerCase().replace(/[\s-]/g, "");
}
