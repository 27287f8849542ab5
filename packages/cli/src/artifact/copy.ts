// `sampan artifact copy`: connects to both registries, runs the copy and reports the result.

import type { Env } from "@sampan/env";
import { formatBytes } from "@sampan/env/parse";
import type { Tag } from "@sampan/oci/model";
import type { CopyFailure, CopyReport } from "@sampan/oci/remote";
import { CommandFailure } from "../failure.ts";
import { readSecretLine, rejectUnused } from "../input.ts";
import { printable, printJson, warn } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import {
  checkCertDir,
  connect,
  credentialsFor,
  explained,
  type Login,
  needsOtherLogin,
  readCa,
  readPair,
} from "./connection.ts";
import type { EstargzReport } from "./copy-estargz.ts";
import type { SignatureReport } from "./copy-signatures.ts";
import { type Location, parseLocation } from "./location.ts";
import { createProgress, type Progress, silent } from "./progress.ts";

export interface CopyOptions {
  readonly platform?: string;
  readonly referrers?: boolean;
  readonly estargz?: boolean;
  readonly jobs: number;
  readonly srcCredsStdin?: boolean;
  readonly dstCredsStdin?: boolean;
  readonly caFile?: string;
  readonly srcCertDir?: string;
  readonly dstCertDir?: string;
  readonly srcInsecure?: boolean;
  readonly dstInsecure?: boolean;
  readonly srcPlainHttp?: boolean;
  readonly dstPlainHttp?: boolean;
  readonly quiet?: boolean;
  readonly json?: boolean;
}

/** Connections in addition to those of the transfers, as for tokens. */
const otherConnections = 2;

export async function copy(
  terminal: Terminal,
  named: { readonly source: string; readonly target: string },
  options: CopyOptions,
): Promise<void> {
  checkTlsOptions(options);
  if (options.estargz && options.referrers) {
    const cause = "the signatures and SBOMs of SRC do not apply to the new digest";
    throw new CommandFailure(`--referrers cannot be used with --estargz: ${cause}`, 2);
  }
  const source = parseLocation(named.source, "SRC", {
    plainHttp: options.srcPlainHttp === true,
    tls: (options.caFile ?? options.srcCertDir) !== undefined || options.srcInsecure === true,
  });
  const target = parseLocation(named.target, "DST", {
    plainHttp: options.dstPlainHttp === true,
    tls: (options.caFile ?? options.dstCertDir) !== undefined || options.dstInsecure === true,
  });
  const platform = await readPlatform(options.platform);
  const ca = options.caFile === undefined ? null : await readCa(options.caFile);
  const srcCertDir = await checkCertDir("--src-cert-dir", options.srcCertDir);
  const dstCertDir = await checkCertDir("--dst-cert-dir", options.dstCertDir);
  const logins = await findLogins(terminal, { source, target }, options);
  const { createNodeEnv } = await import("@sampan/env/node");
  const { copyArtifact, createSpareRequests, DeltaLink, spareRequestsMax } = await import(
    "@sampan/oci/remote"
  );
  const env = createNodeEnv({ service: "cli", log: { level: "error", format: "pretty" } });
  const signal = terminal.stopSignal(null);
  const progress = openProgress(env, terminal, options);
  const connections = options.jobs + spareRequestsMax + otherConnections;
  const from = await connect(env, {
    ...logins.source,
    connections,
    ca,
    certDir: srcCertDir,
    insecure: options.srcInsecure,
  });
  const to = await connect(env, {
    ...logins.target,
    connections,
    ca,
    certDir: dstCertDir,
    insecure: options.dstInsecure,
  });
  const repository = from.repository(source.repository);
  const conversion = options.estargz
    ? new (await import("./copy-estargz.ts")).EstargzConversion({
        source: repository,
        jobs: options.jobs,
        signal,
        onConverted: progress.converted,
      })
    : null;
  const destination = {
    repository: to.repository(target.repository),
    mountFrom: source.registry.host === target.registry.host ? source.repository : null,
    blobsAtOnce: options.jobs,
    spareRequests: options.jobs > 1 ? createSpareRequests() : undefined,
  };
  const { SignatureCopy } = await import("./copy-signatures.ts");
  const signing = options.referrers
    ? null
    : new SignatureCopy({ source: repository, target: destination, signal });
  const startedAt = env.clock.monotonic();
  try {
    const copied = await copyArtifact(
      {
        repository,
        reference: source.reference ?? latest,
        platform,
        referrers: options.referrers === true,
        rewrite: conversion?.rewrite.bind(conversion),
        signal,
      },
      {
        ...destination,
        link: new DeltaLink(env.clock),
        reference: targetReference(source, target),
        beforeManifests: signing?.start.bind(signing),
      },
      progress,
    );
    progress.close();
    if (!copied.ok) throw refusal(copied.error, logins);
    const signatures = await signing?.finish();
    const ms = env.clock.monotonic() - startedAt;
    const estargz = conversion?.report ?? undefined;
    show(terminal, { source, target, report: copied.value, estargz, signatures, ms }, options);
  } catch (error) {
    progress.close();
    if (signal.aborted)
      throw new CommandFailure(`interrupted: ${target.text} was not written`, 130);
    throw explained(error, "--src-plain-http or --dst-plain-http");
  } finally {
    from.close();
    to.close();
    await conversion?.close();
  }
}

const latest = { type: "tag", tag: "latest" as Tag } as const;

/** A target without a reference gets the source's tag, or is pushed by digest (null). */
function targetReference(source: Location, target: Location) {
  if (target.tag !== null && target.reference?.type === "digest") {
    throw new CommandFailure(`invalid DST ${target.text}: specify a tag or a digest, not both`, 2);
  }
  if (target.reference !== null) return target.reference;
  if (source.tag !== null) return { type: "tag", tag: source.tag } as const;
  return source.reference === null ? latest : null;
}

async function readPlatform(text: string | undefined) {
  if (text === undefined) return null;
  const { parsePlatform } = await import("@sampan/oci/remote");
  const platform = parsePlatform(text);
  if (platform.ok) return platform.value;
  throw new CommandFailure(
    `invalid --platform ${JSON.stringify(text)}: expected OS/ARCH, such as linux/arm64`,
    2,
  );
}

function checkTlsOptions(options: CopyOptions): void {
  const { srcPlainHttp, dstPlainHttp, srcInsecure, dstInsecure, caFile, srcCertDir, dstCertDir } =
    options;
  if (srcPlainHttp) {
    rejectUnused(
      { "--src-cert-dir": srcCertDir, "--src-insecure": srcInsecure },
      "with --src-plain-http",
    );
  }
  if (dstPlainHttp) {
    rejectUnused(
      { "--dst-cert-dir": dstCertDir, "--dst-insecure": dstInsecure },
      "with --dst-plain-http",
    );
  }
  if ((srcPlainHttp || srcInsecure) && (dstPlainHttp || dstInsecure)) {
    rejectUnused({ "--ca-file": caFile }, "if neither registry's certificate is verified");
  }
}

interface Logins {
  readonly source: Login;
  readonly target: Login;
}

async function findLogins(
  terminal: Terminal,
  { source, target }: { readonly source: Location; readonly target: Location },
  options: CopyOptions,
): Promise<Logins> {
  let nextLine = 0;
  const login = async (location: Location, stdin: boolean | undefined): Promise<Login> => {
    const credentials =
      stdin === true
        ? readPair(await readSecretLine(terminal, nextLine++))
        : await credentialsFor(terminal, location);
    return { location, credentials };
  };
  const sourceLogin = await login(source, options.srcCredsStdin);
  return { source: sourceLogin, target: await login(target, options.dstCredsStdin) };
}

function openProgress(env: Env, terminal: Terminal, options: CopyOptions): Progress {
  if (options.quiet === true) return silent;
  return createProgress({
    clock: env.clock,
    write: (text) => (terminal.unescaped ?? terminal).err(text),
    columns: () => terminal.errorColumns(),
  });
}

interface Done {
  readonly source: Location;
  readonly target: Location;
  readonly report: CopyReport;
  readonly estargz: EstargzReport | undefined;
  readonly signatures: SignatureReport | undefined;
  readonly ms: number;
}

function show(terminal: Terminal, done: Done, options: CopyOptions): void {
  const { source, target, report, estargz, signatures, ms } = done;
  for (const warning of signatures?.warnings ?? []) warn(terminal, printable(warning));
  for (const { digest, reason } of estargz?.kept ?? []) {
    warn(terminal, printable(`layer ${digest} was not converted: ${reason}`));
  }
  const seconds = Math.round(ms) / 1000;
  if (options.json === true) {
    printJson(terminal, {
      source: source.text,
      target: target.text,
      ...report,
      estargz,
      signatures,
      seconds,
    });
    return;
  }
  const { copied, mounted, present } = report.blobs;
  const rate = ms > 0 ? `, ${formatBytes((report.bytes / ms) * 1000)}/s` : "";
  const facts = [
    ["digest", report.digest],
    ...(estargz
      ? [["eStargz", `layers: ${estargz.converted} converted, ${estargz.kept.length} kept`]]
      : []),
    ["manifests", String(report.manifests)],
    ...(signatures?.copied ? [["signed", `signatures: ${signatures.copied} copied`]] : []),
    ["blobs", `${copied} copied, ${mounted} mounted, ${present} already there`],
    ["bytes", `${formatBytes(report.bytes)} in ${seconds.toFixed(1)} s${rate}`],
    ...(report.savedBytes ? [["deltas", `saved ${formatBytes(report.savedBytes)}`]] : []),
  ];
  const lines = facts.map(([name, value]) => `  ${name?.padEnd(10)}${value}`);
  terminal.out(`${[`copied ${source.text} to ${target.text}`, ...lines].join("\n")}\n`);
}

function refusal(failure: CopyFailure, logins: Logins): CommandFailure {
  const message = printable(failure.message);
  if (!needsOtherLogin(failure)) return new CommandFailure(message);
  // The URL in the message shows which of the two registries denied access.
  const { location, credentials } =
    [logins.source, logins.target].find(({ location: { registry } }) => {
      return failure.message.includes(registry.origin);
    }) ?? logins.target;
  const who = credentials === null ? "not logged in" : `logged in as ${credentials.username}`;
  const next = "log in with docker login, or use --src-creds-stdin or --dst-creds-stdin";
  return new CommandFailure(`${message}; ${who} at ${location.host}: ${next}`);
}
