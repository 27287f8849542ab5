// Defines the arguments, options and help of `sampan artifact copy`.

import { type Command, InvalidArgumentError } from "commander";
import { rejectSecretFlag } from "../secret-flag.ts";
import type { Terminal } from "../terminal.ts";
import { type CopyOptions, copy } from "./copy.ts";

/** Adds `copy` to the `artifact` command. Unlike the other verbs, it works with any registry. */
export function addCopy(artifact: Command, terminal: Terminal): void {
  const command = artifact
    .command("copy")
    .argument("<SRC>", "HOST[:PORT]/REPOSITORY[:TAG|@DIGEST]; default tag: latest")
    .argument("<DST>", "HOST[:PORT]/REPOSITORY[:TAG]; default tag: that of SRC")
    .summary("copy an image from one registry to another")
    .description(
      "Copy an image, or an index with all its platforms, to another repository. Blobs that " +
        "the destination already has are skipped, and within one registry they are mounted. " +
        "Its cosign and Notation signatures are copied too. The tag is written last.",
    )
    .option(
      "--platform <OS/ARCH>",
      "copy only this platform of an index, such as linux/arm64 or linux/arm/v7",
    )
    .option("--referrers", "copy all signatures, SBOMs and attestations, or fail")
    .option("--estargz", "convert the layers to eStargz, for lazy pulls")
    .option("--jobs <N>", "number of blobs to copy or convert concurrently", parseJobs, jobsDefault)
    .option("--src-creds-stdin", "read USER:PASSWORD for SRC from a line of standard input")
    .option("--dst-creds-stdin", "read USER:PASSWORD for DST (line 2 with --src-creds-stdin)")
    .option("--ca-file <FILE>", "PEM file of CAs to trust for both registries")
    .option("--src-cert-dir <DIR>", "CAs (*.crt) and client certificate (*.cert, *.key) for SRC")
    .option("--dst-cert-dir <DIR>", "CAs and client certificate for DST")
    .option("--src-insecure", "skip TLS certificate verification for SRC")
    .option("--dst-insecure", "skip TLS certificate verification for DST")
    .option("--src-plain-http", "use HTTP without TLS for SRC")
    .option("--dst-plain-http", "use HTTP without TLS for DST")
    .option("--quiet", "do not show progress")
    .option("--json", "print JSON")
    .addHelpText("after", help)
    .action((source: string, target: string, options: CopyOptions) =>
      copy(terminal, { source, target }, options),
    );
  rejectSecretFlag(command, "--src-creds", "with --src-creds-stdin");
  rejectSecretFlag(command, "--dst-creds", "with --dst-creds-stdin");
}

const jobsDefault = 3;
const jobsMax = 16;

function parseJobs(text: string): number {
  const jobs = /^[0-9]{1,2}$/.test(text) ? Number(text) : 0;
  if (jobs >= 1 && jobs <= jobsMax) return jobs;
  throw new InvalidArgumentError(`expected a number from 1 to ${jobsMax}`);
}

const help = `
Without a saved login, the registry at SAMPAN_URL gets SAMPAN_USER and
SAMPAN_PASSWORD.
Saved logins are read from $REGISTRY_AUTH_FILE, containers/auth.json and
~/.docker/config.json, including their credential helpers. Localhost is
contacted without TLS unless a certificate option is given. Without a
cert-dir option, certificates are read from HOST[:PORT] in the certs.d
directories of podman and Docker.

Unless --jobs is 1, up to 16 further requests copy manifests and blobs of up
to 4 MiB.

Without --referrers, a registry that refuses signatures causes a warning, and
the image is still copied. The signatures of an index do not apply to the image
that --platform takes from it.

With --estargz, DST gets a new digest, which the command prints. Signatures and
attestations of SRC do not apply to it, so sign the result. The converted
layers are held in $TMPDIR until they are uploaded.

Progress goes to standard error and the result to standard output. The exit code
is 0 on success, 1 on failure, 2 for invalid usage and 130 if interrupted.

Examples:
  sampan artifact copy docker.io/alpine:3 registry.example.com/base/alpine:3
  sampan artifact copy --platform linux/arm64 quay.io/a/app:1.0 localhost:8080/a
  sampan artifact copy --referrers --json r1.example.com/app:2 r2.example.com/b
  sampan artifact copy --estargz r1.example.com/app:2 r1.example.com/app:2-lazy
  printf 'ci:%s\\n' "$TOKEN" | sampan artifact copy --dst-creds-stdin SRC DST`;
