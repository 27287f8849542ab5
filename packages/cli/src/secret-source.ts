// Chooses between a secret that was given directly and one in a file.

import { CommandFailure } from "./failure.ts";
import { cleanSecret } from "./input.ts";
import type { Terminal } from "./terminal.ts";

export interface SecretSource {
  /** Names the secret in errors: `join token`. */
  readonly noun: string;
  /** The secret itself, if it was given directly. */
  readonly text: string | undefined;
  /** The flag or variable that `text` is from. */
  readonly origin: string;
  /** An empty path counts as not given, like any empty variable. */
  readonly path: string | undefined;
}

/** Returns undefined if neither is given. Throws a usage error for both, or for a bad file. */
export async function readSecret(source: SecretSource): Promise<string | undefined> {
  const { noun, origin } = source;
  const text = cleanSecret(source.text);
  const path = source.path?.trim() ?? "";
  if (path === "") return text;
  if (text !== undefined) {
    throw new CommandFailure(`both ${origin} and a ${noun} file are set; remove one of them`, 2);
  }
  const { readSecretFile } = await import("@sampan/server/config");
  const secret = await readSecretFile(path, noun);
  if (!secret.ok) throw new CommandFailure(secret.error, 2);
  return secret.value;
}

/** `token` is the value of --token, and `path` is the join token file. */
export async function readJoinToken(
  environment: Terminal["environment"],
  { token, path }: { readonly token: string | undefined; readonly path: string | undefined },
): Promise<string | undefined> {
  const text = token ?? environment["SAMPAN_JOIN_TOKEN"];
  const origin = token === undefined ? "SAMPAN_JOIN_TOKEN" : "--token";
  return (await readSecret({ noun: "join token", text, origin, path }))?.trim() || undefined;
}
