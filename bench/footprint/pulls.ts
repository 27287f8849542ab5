// Measures the CPU time and peak memory of a new server while 64 clients pull one blob of 10 MiB.

import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { makeKeyPair } from "@sampan/server/http/testing/certificate";
import { writeNginxConfiguration } from "#clients/registry/nginx";
import { distributionConfiguration } from "#clients/replication/sites";
import { adminPassword, type Build } from "../contenders/sampan.ts";
import { randomBlob } from "../p2p/random-blob.ts";
import type { Blob } from "../p2p/way.ts";
import { curl, type Download, download, verifyDownload } from "./downloads.ts";
import type { Figures } from "./rows.ts";
import { medianCpuSeconds, type Server, type Site, untilIdle } from "./site.ts";

const clients = 64;
const blobBytes = 10 * 2 ** 20;
const repository = "library/bench";

interface Setup {
  readonly address: string;
  /** The server's URL, without a path. */
  readonly origin: string;
  /** The paths of the PEM files, unless the server speaks plain HTTP. */
  readonly tls: { readonly certificate: string; readonly key: string } | undefined;
  readonly flags: Download["flags"];
  readonly blob: Blob;
}

/** Starts a server that has the blob. */
export type BlobServer = (
  site: Site,
  setup: Setup,
) => Promise<{ readonly server: Server; readonly pull: Download }>;

export async function measurePulls(
  site: Site,
  start: BlobServer,
  scheme: "http" | "https",
): Promise<Figures> {
  const address = await freeAddress();
  const blob = randomBlob(join(site.directory, "blob"), blobBytes);
  const tls = scheme === "https" ? writeKeyPair(site.directory) : undefined;
  const flags = tls ? ["--cacert", tls.certificate] : [];
  const { server, pull } = await start(site, {
    address,
    origin: `${scheme}://${address}`,
    tls,
    flags,
    blob,
  });
  server.startRecentPeak();
  const seconds = await medianCpuSeconds(server.cpuSeconds, () => download(pull, clients));
  const peak = server.memory().recent;
  await verifyDownload(pull, join(site.directory, "copy"));
  return { peak, perGiB: (seconds * 2 ** 30) / (clients * blobBytes) };
}

export function sampanServer(build: Build): BlobServer {
  return async (site, setup) => {
    const { address, origin, tls, flags } = setup;
    const args = ["serve", "registry", "--data", "data", "--listen", address];
    if (tls) args.push("--tls-certificate", tls.certificate, "--tls-key", tls.key);
    const server = await site.serve(build, args, { SAMPAN_ADMIN_PASSWORD: adminPassword });
    await untilIdle(server);
    const scope = `repository:${repository}:pull,push`;
    const service = `${origin}/service/token?service=harbor-registry&scope=${scope}`;
    const { token } = JSON.parse(
      await curl([...flags, "--user", `admin:${adminPassword}`, service]),
    );
    return { server, pull: await push({ ...setup, flags: [...flags, "--oauth2-bearer", token] }) };
  };
}

export const distributionServer: BlobServer = async (site, setup) => {
  const { address, tls } = setup;
  const file = join(site.directory, "config.yml");
  writeFileSync(file, distributionConfiguration(join(site.directory, "data"), address, tls));
  const server = await site.serveAt(address, "docker-registry", ["serve", file]);
  return { server, pull: await push(setup) };
};

/** One process sends the blob's file, which is the least work that a pull can take. */
export const nginxServer: BlobServer = async (site, { address, origin, tls, flags, blob }) => {
  const keyPair = tls && `ssl_certificate ${tls.certificate}; ssl_certificate_key ${tls.key}`;
  const listen = tls ? `${address} ssl; ssl_protocols TLSv1.3; ${keyPair}` : address;
  const block = `server { listen ${listen}; sendfile on; root ${site.directory}; }`;
  const args = await writeNginxConfiguration(site.directory, block);
  const server = await site.serveAt(address, "nginx", [...args, "-g", "master_process off;"]);
  return { server, pull: { url: `${origin}/${basename(blob.file)}`, flags, blob } };
};

/** Uses curl, because `fetch` cannot be given the certificate. */
async function push({ origin, flags, blob }: Setup): Promise<Download> {
  const blobs = `${origin}/v2/${repository}/blobs`;
  const digest = `sha256:${blob.hash}`;
  const response = await curl([...flags, "--include", "--request", "POST", `${blobs}/uploads/`]);
  const upload = new URL(/^location: (\S+)/im.exec(response)?.[1] ?? "", origin);
  upload.searchParams.set("digest", digest);
  await curl([...flags, "--upload-file", blob.file, upload.href]);
  return { url: `${blobs}/${digest}`, flags, blob };
}

function writeKeyPair(directory: string): Setup["tls"] {
  const pair = makeKeyPair({ name: "localhost" });
  const files = { certificate: join(directory, "tls.crt"), key: join(directory, "tls.key") };
  writeFileSync(files.certificate, pair.certificate);
  writeFileSync(files.key, pair.key, { mode: 0o600 });
  return files;
}
