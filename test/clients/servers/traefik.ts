// Traefik in front of a registry, with the configuration of the TLS guide on other ports and paths.

import { equal, match, notEqual, ok } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "@sampan/env/testing/ports";
import { startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { root } from "../../harness/root.ts";
import { programFolder } from "../built-programs.ts";
import type { Bench, Check, Client } from "../client.ts";
import { authorityNeeds, type Issued, issueCertificate } from "../registry/authority.ts";
import { sha256 } from "../registry/comparison.ts";
import { createImageSet } from "../registry/images.ts";
import { administrator, freeEndpoint, startSampanDaemon } from "../registry/registry-under-test.ts";
import { condaNeed } from "../scan/installers.ts";
import { sampan } from "../swarm/cluster.ts";
import { createCopier, skopeoNeed } from "./skopeo-copy.ts";

const program = condaNeed("traefik", "3.7.1");

export const traefik: Client = {
  name: "traefik",
  needs: [program, skopeoNeed, ...authorityNeeds],
  needsRoot: false,
  onlyWay: "http",
  notInShortRun: true,
  prepare,
};

/** Longer than Traefik's default `readTimeout`, and than the registry's `stallTimeout`. */
const slowUploadSeconds = 70;

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { folder } = bench;
  const issued = await issueCertificate(folder, "localhost");
  const ca = await readFile(issued.authority);
  const endpoint = await freeEndpoint();
  bench.atEnd((await startSampanDaemon(folder, endpoint)).stop);
  const host = await startTraefik(bench, { issued, registry: endpoint.host, changes: {} });
  const skopeo = await createCopier(folder, issued.authority);
  const image = await createImageSet(1, 30).large(folder);
  return [
    {
      name: "passes skopeo's push and pull over TLS, with a login",
      run: async () => {
        await skopeo.push(image, `${host}/library/team/app:v1`);
        await skopeo.pullBack(image, `${host}/library/team/app:v1`);
      },
    },
    {
      name: "tells the registry its public URL",
      run: async () => {
        const response = await send(`https://${host}/v2/`, { ca, method: "GET" });
        const challenge = response.headers["www-authenticate"] ?? "";
        ok(challenge.includes(`realm="https://${host}/service/token"`), challenge);
      },
    },
    {
      name: "passes API paths with an encoded slash",
      run: async () => {
        const listed = await sampan(["artifact", "list", "library/team/app", "--json"], {
          SAMPAN_URL: `https://${host}`,
          SAMPAN_PASSWORD: administrator.password,
          NODE_EXTRA_CA_CERTS: issued.authority,
        });
        match(listed, new RegExp(image.digest));
      },
    },
    {
      name: `passes an upload that takes ${slowUploadSeconds} s, which its default readTimeout ends`,
      run: async () => {
        const changes = { "readTimeout: 0": "idleTimeout: 180s" };
        const withDefault = await startTraefik(bench, { issued, registry: endpoint.host, changes });
        const [guided, cut] = await Promise.all([
          uploadSlowly(host, ca),
          uploadSlowly(withDefault, ca).catch(() => null),
        ]);
        equal(guided, 201);
        notEqual(cut, 201);
      },
    },
  ];
}

interface TraefikOptions {
  readonly issued: Issued;
  /** The registry's own address. */
  readonly registry: string;
  /** Further replacements in the guide's text. */
  readonly changes: Readonly<Record<string, string>>;
}

/** Returns the host at which clients reach the registry. */
async function startTraefik(
  bench: Bench,
  { issued, registry, changes }: TraefikOptions,
): Promise<string> {
  const folder = await mkdtemp(join(bench.folder, "traefik"));
  const port = await freePort();
  const [mainFile, routesFile] = [join(folder, "traefik.yaml"), join(folder, "sampan.yaml")];
  const [main, routes] = await guideConfiguration({
    '":443"': `"127.0.0.1:${port}"`,
    "/etc/traefik/sampan.yaml": routesFile,
    "/etc/ssl/registry.example.com.pem": issued.certificate,
    "/etc/ssl/registry.example.com.key": issued.key,
    "`registry.example.com`": "`localhost`",
    "http://127.0.0.1:8080": `http://${registry}`,
    ...changes,
  });
  await writeFile(mainFile, `${main}global: {checkNewVersion: false, sendAnonymousUsage: false}\n`);
  await writeFile(routesFile, routes);
  const daemon = startDaemon(
    join(programFolder(program), "bin", "traefik"),
    ["--configFile", mainFile],
    {
      inheritEnvironment: false,
      environment: { HOME: folder },
      logFile: join(folder, "traefik.log"),
    },
  );
  bench.atEnd(() => daemon.kill());
  await daemon.ready(() => returns200(`https://localhost:${port}/readyz`, issued.authority));
  return `localhost:${port}`;
}

/** Returns the guide's two files. Throws if they lack a text that is to be replaced. */
async function guideConfiguration(
  replacements: Readonly<Record<string, string>>,
): Promise<[string, string]> {
  const guide = await readFile(join(root, "docs", "guides", "tls.md"), "utf8");
  let files = [...guide.matchAll(/^```yaml\n(.*?)^```$/gms)].map(([, text = ""]) => text);
  for (const [from, to] of Object.entries(replacements)) {
    ok(files.join().includes(from), `the guide's configuration of Traefik lacks ${from}`);
    files = files.map((text) => text.replace(from, to));
  }
  const [main, routes, ...more] = files;
  ok(
    main !== undefined && routes !== undefined && more.length === 0,
    "the guide must show two YAML files",
  );
  return [main, routes];
}

/** Sends a blob in one request, a chunk every second. Returns the status. */
async function uploadSlowly(host: string, ca: Buffer): Promise<number | undefined> {
  const chunks = Array.from({ length: slowUploadSeconds }, () => randomBytes(16 * 1024));
  const auth = `${administrator.username}:${administrator.password}`;
  const uploads = `https://${host}/v2/library/slow/blobs/uploads/`;
  const { headers } = await send(uploads, { ca, auth, method: "POST" });
  const url = new URL(headers.location ?? "", uploads);
  url.searchParams.set("digest", sha256(Buffer.concat(chunks)));
  async function* body(): AsyncGenerator<Buffer> {
    for (const chunk of chunks) yield await sleep(1_000, chunk);
  }
  return (await send(url, { ca, auth, method: "PUT" }, body())).statusCode;
}

async function send(
  url: string | URL,
  options: { readonly ca: Buffer; readonly method: string; readonly auth?: string },
  body: AsyncIterable<Buffer> | readonly Buffer[] = [],
): Promise<IncomingMessage> {
  // The proxy may close the connection after its response, while the body is still being sent.
  const sent = request(url, { ...options, agent: false }).on("error", () => {});
  Readable.from(body).pipe(sent);
  const [response] = await once(sent, "response");
  return response.resume();
}
