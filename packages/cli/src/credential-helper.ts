// Runs Docker credential helpers (`docker-credential-NAME get|store|erase`), which store logins in
// a keychain or similar. A helper reads its request from standard input.

import { spawn } from "node:child_process";
import { tryParseJsonObject } from "@sampan/env/parse";
import { CommandFailure } from "./failure.ts";
import type { Terminal } from "./terminal.ts";

export interface HelperSecret {
  readonly username: string;
  readonly secret: string;
}

export interface CredentialHelper {
  readonly program: string;
  /** Returns null if the helper has no credentials for `server`. */
  get(server: string): Promise<HelperSecret | null>;
  store(server: string, saved: HelperSecret): Promise<void>;
  erase(server: string): Promise<void>;
}

const helperMs = 30_000;
const helperBytesMax = 64 * 1024;

/** `name` is the value of `credsStore` or of an entry in `credHelpers`. */
export function credentialHelper(
  name: string,
  environment: Terminal["environment"],
): CredentialHelper {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name)) {
    throw new CommandFailure(`invalid credential helper name ${JSON.stringify(name)}`);
  }
  const program = `docker-credential-${name}`;
  /** Returns null if the helper reports that it has no credentials. */
  const ask = async (verb: string, server: string, input: string): Promise<string | null> => {
    const { code, output } = await run([program, verb], input, environment);
    if (code === 0) return output;
    if (/credentials not found/i.test(output)) return null;
    throw new CommandFailure(`${program} failed for ${server}: ${output.trim()}`);
  };
  return {
    program,
    async get(server) {
      const output = await ask("get", server, server);
      return output === null ? null : parseOutput(program, output);
    },
    async store(server, { username, secret }) {
      const saved = { ServerURL: server, Username: username, Secret: secret };
      await ask("store", server, JSON.stringify(saved));
    },
    async erase(server) {
      await ask("erase", server, server);
    },
  };
}

function parseOutput(program: string, output: string): HelperSecret {
  const answer = tryParseJsonObject(output);
  const username = answer?.["Username"];
  const secret = answer?.["Secret"];
  if (typeof username === "string" && typeof secret === "string") return { username, secret };
  throw new CommandFailure(`the output of ${program} has no Username and Secret`);
}

function run(
  [program, verb]: readonly [string, string],
  input: string,
  environment: Terminal["environment"],
): Promise<{ code: number | null; output: string }> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, [verb], {
      env: { ...environment },
      stdio: ["pipe", "pipe", "ignore"],
    });
    const limit = setTimeout(() => child.kill(), helperMs);
    let output = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      output += text;
      if (output.length > helperBytesMax) child.kill();
    });
    child.on("error", (error) => {
      clearTimeout(limit);
      reject(new CommandFailure(`cannot run the credential helper ${program}: ${error.message}`));
    });
    child.on("close", (code) => {
      clearTimeout(limit);
      resolve({ code, output });
    });
    // Ignore EPIPE from a helper that exits without reading its input.
    child.stdin.on("error", () => {}).end(input);
  });
}
