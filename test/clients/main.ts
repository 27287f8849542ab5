// `npm run clients`: real clients push to and pull from a registry that this suite starts, over each
// way of connecting to it. Prints one line for each check, and the counts on the last line.

import { parseArgs } from "node:util";
import { chart } from "./chart/chart.ts";
import type { Client, Need } from "./client.ts";
import { goGzip } from "./deltas/go-gzip.ts";
import { install, searchPath } from "./install.ts";
import { chartSecrets } from "./kubernetes/secrets/secrets.ts";
import { kvClients } from "./kv/kv.ts";
import { lazyManager } from "./lazy/fuse-manager.ts";
import { lazyPodman } from "./lazy/podman.ts";
import { lazyStargz } from "./lazy/stargz.ts";
import { lazyTrees } from "./lazy/trees.ts";
import { logins } from "./logins/logins.ts";
import { ollama } from "./models/ollama.ts";
import { monitoring } from "./monitoring/monitoring.ts";
import { canHaveOwnMachine, isOwnMachine, runOnOwnMachine } from "./own-machine.ts";
import { portal } from "./portal/portal.ts";
import { portalSecondFactor } from "./portal/second-factor.ts";
import { buildah } from "./registry/buildah.ts";
import { crane } from "./registry/crane.ts";
import { cri } from "./registry/cri.ts";
import { ctr } from "./registry/ctr.ts";
import { docker } from "./registry/docker.ts";
import { doctor } from "./registry/doctor.ts";
import { goClient } from "./registry/go-client.ts";
import { harborCli } from "./registry/harbor-cli.ts";
import { helm } from "./registry/helm.ts";
import { helmRepository } from "./registry/helm-repository.ts";
import { oras } from "./registry/oras.ts";
import { orasPy } from "./registry/oras-py.ts";
import { podman } from "./registry/podman.ts";
import { regctl } from "./registry/regctl.ts";
import { skopeo } from "./registry/skopeo.ts";
import { foreignWay, shortened, type Way, ways } from "./registry/ways.ts";
import { mirror } from "./replication/mirror.ts";
import { replication } from "./replication/replication.ts";
import { scanPeers } from "./scan/peers/peers.ts";
import { scan } from "./scan/scan.ts";
import { memoryLimit } from "./servers/memory-limit.ts";
import { minio } from "./servers/minio.ts";
import { traefik } from "./servers/traefik.ts";
import { goes, runSuite, type Score } from "./suite.ts";
import { agent } from "./swarm/agent.ts";
import { dfget } from "./swarm/dfget.ts";
import { dockerEngine } from "./swarm/docker-engine.ts";
import { huggingFace } from "./swarm/hugging-face.ts";
import { agentOutage } from "./swarm/outage.ts";
import { preheat } from "./swarm/preheat.ts";
import { preheatPull } from "./swarm/preheat-pull.ts";
import { running } from "./swarm/running.ts";
import { upgrades } from "./swarm/upgrade.ts";
import { recovery } from "./trust/recovery.ts";
import { trust } from "./trust/trust.ts";
import { undo } from "./trust/undo.ts";

/** CI runs the parts in parallel. */
const parts: Readonly<Record<string, readonly Client[]>> = {
  registry: [
    ...[skopeo, podman, buildah, ctr, cri, docker],
    ...[crane, oras, orasPy, helm, helmRepository, regctl, ollama],
    ...[goClient, harborCli, doctor],
    ...[chart, chartSecrets],
    ...[minio, memoryLimit, traefik, ...recovery],
  ],
  swarm: [
    ...[agent, agentOutage, dockerEngine, dfget, huggingFace, preheat, preheatPull, ...upgrades],
    running,
    ...[lazyStargz, lazyManager, lazyTrees, lazyPodman],
  ],
  // Chromium aborts its requests when an interface changes, so it must not follow a container.
  features: [
    scan,
    trust,
    undo,
    portal,
    portalSecondFactor,
    replication,
    mirror,
    monitoring,
    ...logins,
    scanPeers,
    goGzip,
  ],
  kv: kvClients,
};
const clients = Object.values(parts).flat();

const optionalClients = clients.filter((client) => client.mayBeMissing);
const usage = `usage: npm run clients -- [NAME… | --part PART] [--except NAME] [--way WAY]
                          [--short] [--require] [--install | --install-only] [--registry HOST:PORT]
       npm run clients -- package [--short | --global-git]
       npm run clients -- kubernetes [SCENARIO…] [--help]
       npm run clients -- tidb [PART…] [--help]
       npm run clients -- tikv [PART…] [--help]
       npm run clients -- harbor [PART…] [--help]
       npm run clients -- differential [KIND…] [--help]

Clients: ${clients.map((client) => client.name).join(", ")}.
By default all of them run. The name kv selects all clients of the key-value store.
The name chart lints the Helm chart and checks the manifests that it renders.
The name chart-secrets upgrades it on an API server without nodes; --short omits it.
The names minio and traefik put those servers behind and before a registry; --short omits them.
The name memory-limit runs MEMORY_TRANSFERS (200) pushes and pulls in 256 MiB; --short omits it.
The name doctor runs sampan doctor and sampan login behind a misconfigured nginx.
The name dfget downloads files from HTTP, FTP and S3 servers, directly and through the swarm.
The name running runs containers and pods beside an agent, and checks that retention spares their images.
The name scan compares the findings for a Debian image with Trivy's, and tests the pull gate.
It includes scan-peers, which compares images of real packages with Syft, Trivy and osv-scanner.
The name trust signs images with cosign and notation-go, and tests the signature gate.
The name undo restores signed images that a retention rule deleted, and pulls them with podman.
The name recovery rebuilds deleted metadata, on disk and on MinIO; --short omits it.
The name upgrade replaces the P2P nodes of 0.6.0 one at a time, and refuses 0.5.0; it needs git history.
The name lazy pulls with podman 5, and with the stargz-snapshotter in the folder STARGZ_BIN.
The name portal drives Chromium through the web portal; PORTAL_CHECKS=REGEXP selects checks by name.
The name replication copies between two Sampans and the CNCF distribution registry, and pulls
through a proxy cache project.
The name logins signs in through OpenLDAP and an OIDC provider, in Chromium and with podman.
It includes samba, which tests nested groups, StartTLS and failover with Active Directory.
It also includes keycloak, which tests nested roles and logouts, and which --short leaves out.
The name monitoring runs the alert rules and the dashboard's queries in Prometheus.
The name package runs a separate suite, which installs Sampan from a tarball and from git.
The name kubernetes runs another, which installs the Helm chart on a cluster with two nodes.
The name tidb runs a third, which runs TiDB on the key-value store.
The name harbor runs a fourth, which tests with a running Harbor, and writes to it.
The name differential runs a fifth, which compares the store with the TiKV in BENCH_TIKV.
The name tikv runs a sixth, which uses that TiKV as a client and moves its data to Sampan.

  --part PART           run only the clients of ${Object.keys(parts).join(", ")}
  --except NAME         leave out this client; can be repeated
  --way WAY             one of ${ways.map((way) => way.name).join(", ")}; can be repeated; default: all.
                        The ways with TLS need root, to create a network namespace
  --short               run every client and every way, but not every combination of the two,
                        transfer the largest image with one client only, and leave out scan-peers
                        and lazy
  --require             fail if a client is not installed, instead of skipping it; applies to
                        ${optionalClients.map((client) => client.name).join(" and ")} only if they are named
  --install             install missing packages with apt-get and micromamba, and build the Go,
                        Rust and Java clients and the images to scan, which takes minutes the first
                        time (the default if CI=true)
  --install-only        install, and run nothing
  --registry HOST:PORT  test a running registry over plain HTTP instead of starting Sampan;
                        CLIENTS_USER and CLIENTS_PASSWORD give the login
`;

interface Options {
  readonly clients: readonly Client[];
  readonly ways: readonly Way[];
  readonly require: boolean;
  readonly short: boolean;
  readonly install: boolean;
  readonly installOnly: boolean;
}

process.exitCode = await main(readOptions());

async function main(options: Options): Promise<number> {
  const needs = [
    ...options.clients.flatMap((client) => client.needs),
    ...options.ways.flatMap((way) => way.needs),
  ];
  if (options.installOnly) {
    const isInstalled = await installAll(needs);
    console.log(`${Number(isInstalled)} passed, ${Number(!isInstalled)} failed, 0 skipped`);
    return isInstalled ? 0 : 1;
  }
  if (!isOwnMachine()) {
    if (options.install) await installAll(needs);
    const wanted =
      options.ways.some((way) => way.onOwnMachine) ||
      // Chromium must not see the interfaces that other suites create.
      options.clients.some(
        (client) => client.changesEtc || [portal, portalSecondFactor].includes(client),
      );
    if (wanted && canHaveOwnMachine()) return await runOnOwnMachine();
  }
  process.env["PATH"] = searchPath(needs, process.env["PATH"] ?? "");
  const { passed, failed, skipped } = await runSuite(options).catch((error: unknown): Score => {
    console.log(words(error));
    return { passed: 0, failed: 1, skipped: 0 };
  });
  console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
  return failed === 0 ? 0 : 1;
}

/** Prints the error and returns false on failure. The suite then reports the missing clients. */
async function installAll(needs: readonly Need[]): Promise<boolean> {
  try {
    await install(needs);
    return true;
  } catch (error) {
    console.log(words(error));
    return false;
  }
}

function readOptions(): Options {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        part: { type: "string" },
        except: { type: "string", multiple: true, default: [] },
        short: { type: "boolean", default: false },
        "install-only": { type: "boolean", default: false },
        way: { type: "string", multiple: true },
        require: { type: "boolean", default: false },
        install: { type: "boolean", default: process.env["CI"] === "true" },
        registry: { type: "string" },
        help: { type: "boolean", default: false },
      },
    });
    if (values.help) exit(0, usage);
    if (values.part !== undefined && positionals.length > 0) {
      throw new Error("give either --part or the names of clients");
    }
    const all = values.part === undefined ? clients : parts[values.part];
    if (all === undefined) throw new Error(`there is no part ${values.part}`);
    const named = positionals.length === 0 ? all : positionals.flatMap(clientsNamed);
    const excluded = new Set(values.except.flatMap(clientsNamed).map((client) => client.name));
    const chosen = named.filter(
      (client) => !excluded.has(client.name) && !(values.short && client.notInShortRun),
    );
    const asked =
      values.registry === undefined ? waysNamed(values.way) : [foreignWay(values.registry)];
    return {
      clients: chosen,
      ways: (values.short ? asked.map(shortened) : asked).filter((way) =>
        chosen.some((client) => goes(client, way)),
      ),
      require: values.require,
      short: values.short,
      install: values.install,
      installOnly: values["install-only"],
    };
  } catch (error) {
    return exit(2, `${words(error)}\n${usage}`);
  }
}

/** A client that is named is no longer optional. */
function clientsNamed(name: string): readonly Client[] {
  const named = clients.filter((client) => client.name === name || client.group === name);
  if (named.length === 0) throw new Error(`there is no suite for a client ${name}`);
  return named.map(({ mayBeMissing: _, ...wanted }) => wanted);
}

function waysNamed(names: readonly string[] = []): readonly Way[] {
  const unknown = names.find((name) => !ways.some((way) => way.name === name));
  if (unknown !== undefined) throw new Error(`there is no way ${unknown}`);
  return names.length === 0 ? ways : ways.filter((way) => names.includes(way.name));
}

function words(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function exit(code: number, text: string): never {
  (code === 0 ? process.stdout : process.stderr).write(text);
  process.exit(code);
}
