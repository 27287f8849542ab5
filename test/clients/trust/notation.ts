// Signs with notation-go, the library behind the notation command, and issues its certificates.

import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import type { Bench } from "../client.ts";
import { notationProgram } from "./tools.ts";

export const envelopeTypes = ["jws", "cose"] as const;
export type EnvelopeType = (typeof envelopeTypes)[number];

/** The subject of every signing certificate, so that only the root tells two signers apart. */
export const signerSubject = "C=US,ST=WA,O=Example,CN=Signer";

export interface NotationSigner {
  /** The PEM file of the root certificate. */
  readonly root: string;
  sign(reference: string, envelopeType: EnvelopeType): Promise<void>;
}

/** Creates a root and a signing certificate in a new folder `name`. */
export async function createNotationSigner(bench: Bench, name: string): Promise<NotationSigner> {
  const directory = join(bench.folder, name);
  const at = (file: string) => join(directory, file);
  await mkdir(directory);
  // Bypass the system's defaults, so that every extension is set here.
  await writeFile(at("openssl.conf"), "[req]\ndistinguished_name = dn\n[dn]\n");
  const issue = (file: string, options: readonly string[], extensions: readonly string[]) => {
    const request = ["req", "-x509", "-config", "openssl.conf", "-days", "30", "-noenc"];
    const output = ["-keyout", `${file}.key`, "-out", `${file}.pem`];
    const added = extensions.flatMap((extension) => ["-addext", extension]);
    return run("openssl", [...request, ...output, ...options, ...added], { directory });
  };
  await issue(
    "root",
    ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-384", "-subj", "/O=Example/CN=Root"],
    ["basicConstraints=critical,CA:true", "keyUsage=critical,keyCertSign"],
  );
  const subject = `/${signerSubject.replaceAll(",", "/")}`;
  await issue(
    "leaf",
    ["-newkey", "rsa:2048", "-CA", "root.pem", "-CAkey", "root.key", "-subj", subject],
    ["keyUsage=critical,digitalSignature", "extendedKeyUsage=codeSigning"],
  );
  await writeFile(at("chain.pem"), [
    await readFile(at("leaf.pem")),
    await readFile(at("root.pem")),
  ]);

  const { username, password } = bench.registry;
  const environment = { REGISTRY_USER: username, REGISTRY_PASSWORD: password };
  return {
    root: at("root.pem"),
    async sign(reference, envelopeType) {
      const args = ["sign", envelopeType, at("leaf.key"), at("chain.pem"), reference];
      await run(notationProgram, args, { environment });
    },
  };
}
