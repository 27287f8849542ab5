// Passwords as scrypt hashes (RFC 7914) in the PHC string format:
//
//   $scrypt$ln=15,r=8,p=1$<salt, base64>$<hash, base64>
//
// The parameters are in the string, so that they may rise later without a migration. One check
// takes about 150 ms of a core and 32 MiB, so one runs at a time and few wait (check-queue.ts).

import { scrypt, timingSafeEqual } from "node:crypto";
import type { Env, Result } from "@sampan/env";
import { IoError, ok } from "@sampan/env";
import type { Lane } from "./check-queue.ts";
import { createCheckQueue } from "./check-queue.ts";
import { type ImportedHash, matchesImportedHash, parseImportedHash } from "./imported-hashes.ts";
import { type ScryptCosts, scryptCosts } from "./scrypt-costs.ts";

const saltBytes = 16;
const hashBytes = 32;
/** With fewer iterations, PBKDF2 is much faster than the decoy. */
const slowIterationsMin = 100_000;

export const passwordCharsMin = 8;
/** Harbor's bound. */
export const passwordCharsMax = 128;

/** Checks and hashes passwords, a bounded number at a time. */
export interface Passwords {
  /** `busy`: too many are waiting. */
  verify(password: string, passwordHash: string, lane: Lane): Promise<Result<boolean, "busy">>;
  /**
   * Starts `check` together with a check of the decoy, and waits for both. So it has the same queue as
   * a local password and takes at least as long, but a slow `check` does not block the queue.
   */
  besideDecoy<T>(check: () => Promise<T>, lane: Lane): Promise<Result<T, "busy">>;
  /** Pass the `guess` lane for an unauthenticated request, such as self-registration. */
  hash(password: string, lane?: Lane): Promise<Result<string, "busy">>;
  /**
   * A hash of the usual cost that matches no password, so that an unknown user takes as long as a
   * known one.
   */
  readonly decoy: string;
  /** Returns a new hash that matches no password, for an external user. */
  unusable(): string;
}

/** `costs` apply to new hashes. */
export function createPasswords(env: Env, costs: ScryptCosts = scryptCosts()): Passwords {
  const enter = createCheckQueue();
  const unusable = () =>
    formatHash({ ...costs, salt: env.random.bytes(saltBytes) }, env.random.bytes(hashBytes));
  const runDecoy = () => runScrypt("", { ...costs, salt: new Uint8Array(saltBytes) });
  const verifyImported = async (password: string, imported: ImportedHash) => {
    const isRight = await matchesImportedHash(password, imported);
    // A fast refusal would reveal that the account exists.
    if (!isRight && imported.iterations < slowIterationsMin) await runDecoy();
    return isRight;
  };
  return {
    decoy: unusable(),
    unusable,
    async verify(password, passwordHash, lane) {
      const imported = parseImportedHash(passwordHash);
      if (imported !== null) return enter(lane, () => verifyImported(password, imported));
      const { parameters, hash } = parseHash(passwordHash);
      const derived = await enter(lane, () => runScrypt(password, parameters));
      return derived.ok ? ok(timingSafeEqual(derived.value, hash)) : derived;
    },
    async besideDecoy(check, lane) {
      const started = await enter(lane, async () => {
        const checking = check();
        // A failure is reported by the `await` below, and must not count as unhandled until then.
        checking.catch(() => {});
        await runDecoy();
        return { checking };
      });
      return started.ok ? ok(await started.value.checking) : started;
    },
    async hash(password, lane = { type: "trusted" }) {
      const parameters = { ...costs, salt: env.random.bytes(saltBytes) };
      const derived = await enter(lane, () => runScrypt(password, parameters));
      return derived.ok ? ok(formatHash(parameters, derived.value)) : derived;
    },
  };
}

/**
 * Like `passwordWeakness`, plus Harbor's rules for passwords set through the API, which its clients
 * also check.
 */
export function newPasswordWeakness(password: string): string | null {
  const isMixed = /[a-z]/.test(password) && /[A-Z]/.test(password) && /\d/.test(password);
  return passwordWeakness(password) ?? (isMixed ? null : notMixed);
}

const notMixed = "the password needs a lower-case letter, an upper-case letter and a digit";

/** Returns the reason why the password is rejected, or null. */
export function passwordWeakness(password: string): string | null {
  if (password.length < passwordCharsMin) {
    return `the password is shorter than ${passwordCharsMin} characters`;
  }
  if (password.length > passwordCharsMax) {
    return `the password is longer than ${passwordCharsMax} characters`;
  }
  return null;
}

/** Without characters that are easily taken for one another (0 O, 1 l I). */
const readableCharacters = "23456789abcdefghijkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ";
/** 24 characters from an alphabet of 56 give 139 bits. */
const generatedChars = 24;

export function generatePassword(env: Env): string {
  const characters = Array.from({ length: generatedChars }, () =>
    readableCharacters.charAt(env.random.int(readableCharacters.length)),
  );
  return characters.join("");
}

interface Parameters extends ScryptCosts {
  readonly salt: Uint8Array;
}

function runScrypt(password: string, { logN, r, p, salt }: Parameters): Promise<Buffer> {
  // The same characters typed on another keyboard may be other code points (RFC 8265, section 4.2).
  const bytes = Buffer.from(password.normalize("NFC"), "utf8");
  // scrypt needs slightly more than 128·N·r bytes, and Node fails above `maxmem`.
  const options = { N: 2 ** logN, r, p, maxmem: 2 * 128 * 2 ** logN * r };
  return new Promise((resolve, reject) => {
    scrypt(bytes, salt, hashBytes, options, (error, derived) => {
      if (error === null) resolve(derived);
      else reject(new IoError("scrypt", "scrypt failed", error));
    });
  });
}

function formatHash({ logN, r, p, salt }: Parameters, hash: Uint8Array): string {
  return `$scrypt$ln=${logN},r=${r},p=${p}$${base64(salt)}$${base64(hash)}`;
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64").replace(/=+$/, "");
}

/** The optional last part is described in secret-fingerprint.ts. */
const grammar =
  /^\$scrypt\$ln=(\d{1,2}),r=(\d{1,3}),p=(\d{1,3})\$([A-Za-z0-9+/]+)\$([A-Za-z0-9+/]+)(?:\$was=.+)?$/;

function parseHash(text: string): { parameters: Parameters; hash: Buffer } {
  const match = grammar.exec(text);
  if (match === null) throw new IoError("corrupt", "a stored password hash has an unknown format");
  const [, logN, r, p, salt = "", hash = ""] = match;
  const parameters = {
    logN: Number(logN),
    r: Number(r),
    p: Number(p),
    salt: Buffer.from(salt, "base64"),
  };
  return { parameters, hash: Buffer.from(hash, "base64") };
}
