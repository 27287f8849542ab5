// Runs cosign offline: with a key and no transparency log, or with a local Fulcio and Rekor.
// Without these flags cosign calls the public Sigstore services.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePort } from "@sampan/env/testing/ports";
import { run, startDaemon } from "../../harness/command.ts";
import { eventually } from "../../harness/wait.ts";
import type { Bench } from "../client.ts";
import { cosignProgram, sigstoreScript } from "./tools.ts";

export const cosignForms = ["bundle", "legacy tag", "legacy referrer"] as const;
export type CosignForm = (typeof cosignForms)[number];

/** The claims of the token that the local Fulcio's script writes. */
export const keylessIdentity = "https://ci.example.test/app/release.yml@refs/heads/main";
export const keylessIssuer = "https://issuer.example.test";

/** Encrypts all private keys of the suite. */
const keyPassword = "a password for keys";

export interface KeyFiles {
  readonly privateKey: string;
  readonly publicKey: string;
}

export interface Cosign {
  /** The `trusted_root.json` of the local Fulcio and Rekor. */
  readonly trustedRoot: string;
  /** Gives another program cosign's registry login and the password of the keys. */
  readonly secrets: Readonly<Record<string, string>>;
  generateKeys(name: string): Promise<KeyFiles>;
  sign(reference: string, form: CosignForm, keys: KeyFiles): Promise<void>;
  signKeyless(reference: string, form: CosignForm): Promise<void>;
  attest(reference: string, keys: KeyFiles): Promise<void>;
  /** Throws unless the image has a valid signature by the key. */
  verify(reference: string, keys: KeyFiles, form?: CosignForm): Promise<void>;
}

const formFlags: Readonly<Record<CosignForm, readonly string[]>> = {
  bundle: [],
  "legacy tag": ["--new-bundle-format=false"],
  "legacy referrer": ["--new-bundle-format=false", "--registry-referrers-mode=oci-1-1"],
};

/** Starts the local Fulcio and Rekor, and logs cosign in to the registry. */
export async function startCosign(bench: Bench): Promise<Cosign> {
  const folder = join(bench.folder, "cosign");
  const at = (name: string) => join(folder, name);
  await mkdir(folder);
  const url = await startSigstore(bench, folder);
  const trustedRoot = at("trusted_root.json");
  const secrets = { HOME: folder, DOCKER_CONFIG: folder, COSIGN_PASSWORD: keyPassword };
  const environment = {
    ...secrets,
    SIGSTORE_CT_LOG_PUBLIC_KEY_FILE: at("ctlog.pub"),
    // If a command looks for Sigstore's public trusted root after all, the request stays local.
    TUF_MIRROR: url,
  };
  const cosign = async (args: readonly string[], form: CosignForm = "bundle") => {
    const experimental = { COSIGN_EXPERIMENTAL: form === "legacy referrer" ? "1" : "0" };
    await run(cosignProgram, args, { environment: { ...environment, ...experimental } });
  };
  const { host, username, password } = bench.registry;
  await cosign(["login", host, "--username", username, "--password", password]);

  const noLog = ["--yes", "--use-signing-config=false", "--tlog-upload=false"];
  return {
    trustedRoot,
    secrets,
    async generateKeys(name) {
      await cosign(["generate-key-pair", "--output-key-prefix", at(name)]);
      return { privateKey: at(`${name}.key`), publicKey: at(`${name}.pub`) };
    },
    sign: (reference, form, { privateKey }) =>
      cosign(["sign", ...noLog, ...formFlags[form], "--key", privateKey, reference], form),
    signKeyless(reference, form) {
      const services =
        form === "bundle"
          ? ["--signing-config", at("signing_config.json"), "--trusted-root", trustedRoot]
          : ["--use-signing-config=false", "--fulcio-url", url, "--rekor-url", url];
      const token = ["--identity-token", at("token")];
      return cosign(["sign", "--yes", ...services, ...formFlags[form], ...token, reference], form);
    },
    async attest(reference, { privateKey }) {
      await writeFile(at("predicate.json"), JSON.stringify({ tests: "passed" }));
      const predicate = [
        "--type",
        "https://example.test/tests",
        "--predicate",
        at("predicate.json"),
      ];
      await cosign(["attest", ...noLog, ...predicate, "--key", privateKey, reference]);
    },
    verify(reference, { publicKey }, form) {
      const offline = ["--insecure-ignore-tlog", "--trusted-root", trustedRoot];
      // Without this flag, cosign looks for a legacy signature only under its tag.
      const referrers = form === "legacy referrer" ? ["--experimental-oci11"] : [];
      return cosign(["verify", ...offline, ...referrers, "--key", publicKey, reference]);
    },
  };
}

/** Returns the URL of both services. The script writes its files to `folder` before it listens. */
async function startSigstore(bench: Bench, folder: string): Promise<string> {
  const port = await freePort();
  const daemon = startDaemon(process.execPath, [sigstoreScript, `${port}`, folder], {
    logFile: join(folder, "sigstore.log"),
  });
  bench.atEnd(() => daemon.stop());
  const url = `http://127.0.0.1:${port}`;
  await eventually("the Sigstore server", async () => void (await (await fetch(url)).text()));
  return url;
}
