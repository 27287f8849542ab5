// Runs the image in each role with podman, with a read-only root filesystem and no capabilities.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import { osvRecord, writeFeed } from "@sampan/scanner/testing";
import { expectRefusal, run } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check, Client } from "../client.ts";
import { buildImage } from "../kubernetes/image.ts";
import { expectSameBlobs } from "../registry/comparison.ts";
import { containersEnvironment } from "../registry/containers-tools.ts";
import { podman as podmanClient } from "../registry/podman.ts";
import { createApi } from "../scan/api.ts";
import { composeChecks, composeNeed } from "./compose.ts";
import { contentChecks } from "./contents.ts";

export const imageClient: Client = {
  name: "image",
  needs: [...podmanClient.needs, { command: "skopeo", packages: ["skopeo"] }, composeNeed],
  needsRoot: true,
  prepare,
};

const image = "localhost/sampan";
const host = "127.0.0.1:8080";
const password = "image-test-password";
const restricted = [
  "--read-only",
  "--read-only-tmpfs=false",
  "--tmpfs=/tmp",
  "--cap-drop=ALL",
  "--security-opt=no-new-privileges",
];

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { layout } = await buildImage();
  const environment = await containersEnvironment(bench);
  const podman = async (...args: string[]) => (await run("podman", args, { environment })).trim();
  bench.atEnd(async () => void (await podman("system", "reset", "--force")));
  await run("skopeo", ["copy", `oci:${layout}`, `containers-storage:${image}`], { environment });

  const feed = join(bench.folder, "feed");
  await writeFeed(feed, {
    Debian: [osvRecord({ id: "TEST-1", ecosystem: "Debian:12", name: "zlib" })],
    npm: [osvRecord({ id: "TEST-2", ecosystem: "npm", name: "fastify" })],
  });
  const small = await bench.images.small(bench.folder);
  const copy = (from: string, to: string) => {
    const login = [`--src-creds=admin:${password}`, `--dest-creds=admin:${password}`];
    const plain = ["--src-tls-verify=false", "--dest-tls-verify=false"];
    return run("skopeo", ["copy", ...login, ...plain, from, to], { environment });
  };
  const expectPull = async (from: string, folder: string) => {
    await copy(`docker://${from}/library/app:v1`, `oci:${join(bench.folder, folder)}:v1`);
    await expectSameBlobs(small, join(bench.folder, folder));
  };

  /** Starts a container with a volume of the same name, and waits for its admin port. */
  const start = async (name: string, adminPort: number, ...args: string[]) => {
    const options = [`--name=${name}`, `--volume=${name}:/var/lib/sampan`, "--network=host"];
    await podman("run", "--detach", ...restricted, ...options, ...args);
    const url = `http://127.0.0.1:${adminPort}/readyz`;
    await waitFor(url, () => returns200(url)).catch(async (cause) => {
      throw new Error(`${name} did not start: ${await logOf(name)}`, { cause });
    });
  };
  const logOf = (name: string) => run("sh", ["-c", 'podman logs "$0" 2>&1', name], { environment });
  const expectCleanExit = async (name: string) => {
    await podman("stop", "--time=120", name);
    equal(await podman("inspect", "--format={{.State.ExitCode}}", name), "0", await logOf(name));
    await podman("rm", name);
  };
  const startRegistry = (...options: string[]) => {
    const advisories = [`--volume=${feed}:/feed:ro`, "--env=SAMPAN_ADVISORY_FEED=/feed"];
    return start("registry", 8081, ...advisories, ...options, image);
  };

  return [
    ...(await contentChecks(layout)),
    {
      name: "starts a registry by default, as pid 1 with uid and gid 65532",
      run: async () => {
        await startRegistry(`--env=SAMPAN_ADMIN_PASSWORD=${password}`);
        const first = await podman("exec", "registry", "cat", "/proc/1/status", "/proc/1/cmdline");
        match(first, /^Uid:\t65532\t65532\t.*\nGid:\t65532\t65532\t/m);
        match(first, /sampan\.cjs\0up\0/);
      },
    },
    {
      name: "has dfget, the manual and a Node later than 20",
      run: async () => {
        match(await podman("exec", "registry", "dfget", "--help"), /dfget/);
        match(await podman("exec", "registry", "sampan", "docs", "deployment"), /systemd/);
        const node = await podman("exec", "registry", "node", "-p", "process.versions.node");
        ok(Number.parseInt(node, 10) > 20, `the image has Node ${node}`);
      },
    },
    {
      name: "runs on a read-only root filesystem",
      run: () =>
        expectRefusal("podman", ["exec", "registry", "touch", "/var/tmp/file"], {
          environment,
          says: /Read-only file system/,
        }),
    },
    {
      name: "accepts a push and serves the pull",
      run: async () => {
        await copy(`oci:${small.path}:v1`, `docker://${host}/library/app:v1`);
        await expectPull(host, "pulled");
      },
    },
    {
      name: "serves the portal and its script",
      run: async () => {
        const page = await fetch(`http://${host}/`, { headers: { accept: "text/html" } });
        const [, path] = /<script[^>]* src="([^"]+)"/.exec(await page.text()) ?? [];
        ok(path, "the front page has no script");
        const script = await fetch(new URL(path, page.url));
        match(script.headers.get("content-type") ?? "", /javascript/);
        ok((await script.text()).length > 0, "the script is empty");
      },
    },
    {
      name: "scans itself, and finds its Debian and npm packages",
      run: async () => {
        const api = createApi(host, password);
        const artifact = "projects/library/repositories/sampan/artifacts/v1";
        await copy(`oci:${layout}`, `docker://${host}/library/sampan:v1`);
        await api.send("POST", `${artifact}/scan`);
        const { vulnerabilities } = await api.waitForReport(artifact);
        deepEqual(vulnerabilities.map((each) => each.package).sort(), ["fastify", "zlib1g"]);
      },
    },
    {
      name: "runs an agent, which joins, serves a pull and exits with 0 on SIGTERM",
      run: async () => {
        const command = await podman("exec", "registry", "sampan", "supernode", "token");
        const token = `--env=SAMPAN_JOIN_TOKEN=${/join_\S+/.exec(command)?.[0]}`;
        const upstream = `--default-registry=${host}`;
        await start("agent", 4002, token, image, "agent", "join", "127.0.0.1:8002", upstream);
        await expectPull("127.0.0.1:4001", "pulled-through-agent");
        await expectCleanExit("agent");
      },
    },
    { name: "exits with 0 on SIGTERM", run: () => expectCleanExit("registry") },
    {
      name: "has the same images and password in a new container on the same volume",
      run: async () => {
        await startRegistry();
        await expectPull(host, "pulled-again");
        await expectCleanExit("registry");
      },
    },
    {
      name: "runs the key-value store",
      run: async () => {
        await start("kv", 20180, image, "serve", "kv");
        await podman("exec", "kv", "sampan", "kv", "put", "hello", "world");
        equal(await podman("exec", "kv", "sampan", "kv", "get", "hello"), "world");
        await expectCleanExit("kv");
      },
    },
    ...composeChecks(bench, {
      environment: { ...environment, SAMPAN_ADMIN_PASSWORD: password },
      push: () => copy(`oci:${small.path}:v1`, `docker://${host}/library/app:v1`),
      pull: () => expectPull(host, "pulled-from-compose"),
    }),
  ];
}
