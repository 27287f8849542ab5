// The ways to connect to a registry: plain HTTP as a user or a robot, the registry's own TLS, and a
// TLS-terminating proxy.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../../harness/root.ts";
import type { Need } from "../client.ts";
import { machineNeeds, registryAddress, registryName } from "../own-machine.ts";
import { authorityNeeds, issueCertificate } from "./authority.ts";
import { nginxNeeds, startNginx } from "./nginx.ts";
import {
  freeEndpoint,
  loopbackWebhooks,
  makeRobots,
  type OwnRegistry,
  startSampan,
} from "./registry-under-test.ts";

export interface Way {
  readonly name: string;
  /** The prefix of each check's name, such as `over TLS, `. */
  readonly words: string;
  readonly needs: readonly Need[];
  /** True if it needs the host name and ports of the suite's own namespaces. */
  readonly onOwnMachine: boolean;
  /** The size of the large image. */
  readonly largeMB: number;
  /** The clients that use this way, or null for all. */
  readonly clients: readonly string[] | null;
  /** Replaces `clients` in a short run. Every client still uses HTTP and at least one way with TLS. */
  readonly shortRunClients?: readonly string[];
  start(folder: string): Promise<OwnRegistry>;
}

const guide = () => join(root, "docs", "guides", "tls.md");
/** Where the guide's configuration expects the registry. */
const behindProxy = "127.0.0.1:8080";

const http: Way = {
  name: "http",
  words: "",
  needs: [],
  onOwnMachine: false,
  largeMB: 300,
  clients: null,
  start: async (folder) =>
    startSampan(folder, { ...(await freeEndpoint()), environment: loopbackWebhooks }),
};

/** Logs in with a robot account. */
const robot: Way = {
  ...http,
  name: "robot",
  words: "as a robot, ",
  largeMB: 30,
  clients: ["skopeo", "podman", "docker", "helm"],
  shortRunClients: ["skopeo", "helm"],
  start: async (folder) => {
    const sampan = await startSampan(folder);
    return { ...sampan, ...(await makeRobots(sampan)) };
  },
};

const tls: Way = {
  name: "tls",
  words: "over TLS, ",
  needs: [...machineNeeds, ...authorityNeeds],
  onOwnMachine: true,
  largeMB: 30,
  clients: null,
  shortRunClients: ["podman", "cri", "docker", "helm", "regctl"],
  start: async (folder) => {
    const issued = await issueCertificate(folder, registryName);
    return await startSampan(folder, {
      listen: `${registryAddress}:443`,
      host: registryName,
      authority: issued.authority,
      environment: { SAMPAN_TLS_CERTIFICATE: issued.certificate, SAMPAN_TLS_KEY: issued.key },
    });
  },
};

/** The registry trusts the proxy's headers and derives its external URL from them. */
const proxy: Way = {
  name: "proxy",
  words: "through nginx, ",
  needs: [...machineNeeds, ...authorityNeeds, ...nginxNeeds],
  onOwnMachine: true,
  largeMB: 30,
  clients: null,
  shortRunClients: ["skopeo", "buildah", "ctr", "oras"],
  start: (folder) => startBehindProxy(folder, { SAMPAN_TRUSTED_PROXIES: "127.0.0.1" }),
};

/** The guide's alternative: no proxy is trusted, and the external URL is configured. */
const externalUrl: Way = {
  ...proxy,
  name: "external-url",
  words: "through an untrusted nginx, ",
  clients: ["skopeo", "crane", "oras"],
  shortRunClients: ["skopeo"],
  start: (folder) =>
    startBehindProxy(folder, {
      SAMPAN_TRUSTED_PROXIES: "none",
      SAMPAN_EXTERNAL_URL: `https://${registryName}`,
    }),
};

export const ways: readonly Way[] = [http, robot, tls, proxy, externalUrl];

/** Returns the way as a short run uses it. */
export function shortened(way: Way): Way {
  return { ...way, clients: way.shortRunClients ?? way.clients };
}

/** An external registry that is already running with plain HTTP. */
export function foreignWay(host: string): Way {
  const registry = {
    host,
    authority: null,
    username: process.env["CLIENTS_USER"] ?? "admin",
    password: process.env["CLIENTS_PASSWORD"] ?? "",
    publicProject: "library",
    privateProject: null,
    stop: async () => {},
    logTail: () => "see the log of the external registry",
  };
  return { ...http, start: async () => registry };
}

async function startBehindProxy(
  folder: string,
  environment: Readonly<Record<string, string>>,
): Promise<OwnRegistry> {
  const issued = await issueCertificate(folder, registryName);
  const endpoint = { listen: behindProxy, host: behindProxy, authority: null, environment };
  const sampan = await startSampan(folder, endpoint);
  const nginxFolder = join(folder, "nginx");
  await mkdir(nginxFolder);
  try {
    const nginx = await startNginx(nginxFolder, guide(), issued);
    return {
      ...sampan,
      host: registryName,
      authority: issued.authority,
      stop: async () => {
        await nginx.stop();
        await sampan.stop();
      },
    };
  } catch (error) {
    await sampan.stop();
    throw error;
  }
}
