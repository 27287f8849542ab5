// Ollama creates a model, which gets into the registry in each way that the models guide describes. It
// then pulls the model from files, from S3, through a proxy cache and through agents.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { expectRefusal, isInstalled, run, startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { findWeed, startSeaweedFs } from "../../s3/seaweedfs.ts";
import { programFolder } from "../built-programs.ts";
import type { Bench, Check, Client, PreparedNeed, Workspace } from "../client.ts";
import { administrator, freeEndpoint, startSampanDaemon } from "../registry/registry-under-test.ts";
import { installConda } from "../scan/installers.ts";
import { seaweedFsNeed } from "../seaweedfs-need.ts";
import { end, sampan, startAgent, startSupernode } from "../swarm/cluster.ts";
import { ggufFile } from "./gguf.ts";
import { startOllamaLibrary } from "./ollama-library.ts";

const program: PreparedNeed = {
  command: "ollama",
  version: "0.24.0",
  whyUnavailable: () => (isInstalled("micromamba") ? null : "micromamba is not installed"),
  prepare: (folder) => installConda(folder, [`ollama=${program.version}=cpu*`]),
};

export const ollama: Client = {
  name: "ollama",
  needs: [program, seaweedFsNeed],
  needsRoot: false,
  onlyWay: "http",
  mayBeMissing: true,
  notInShortRun: true,
  prepare,
};

/** Ollama transfers a blob in parts of 100 MB, so this takes two. */
const tensorBytes = 104_000_000;

async function startOllama({ atEnd, folder }: Workspace) {
  const [home, models, host] = [join(folder, "home"), join(folder, "models"), await freeAddress()];
  await mkdir(home);
  // Go sends every request but those for loopback to the proxy, where nothing listens.
  const noInternet = `http://${await freeAddress()}`;
  const environment = {
    HOME: home,
    OLLAMA_MODELS: models,
    OLLAMA_HOST: host,
    OLLAMA_NO_CLOUD: "1",
    HTTP_PROXY: noInternet,
    HTTPS_PROXY: noInternet,
  };
  const options = { environment, inheritEnvironment: false, directory: folder };
  const command = join(programFolder(program), "bin", "ollama");
  const daemon = startDaemon(command, ["serve"], {
    ...options,
    logFile: join(folder, "ollama.log"),
  });
  atEnd(() => daemon.stop());
  await daemon.ready(() => returns200(`http://${host}/api/version`));
  return {
    models,
    run: (...args: string[]) => run(command, args, options),
    fails: (says: RegExp, ...args: string[]) => expectRefusal(command, args, { ...options, says }),
  };
}

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { atEnd, folder, registry } = bench;
  const client = await startOllama(bench);
  const weights = ggufFile(tensorBytes);
  const blobs = join(client.models, "blobs");
  const weightsFile = join(blobs, `sha256-${createHash("sha256").update(weights).digest("hex")}`);
  await writeFile(join(folder, "tiny.gguf"), weights);
  await writeFile(join(folder, "Modelfile"), "FROM ./tiny.gguf\n");

  const startRegistry = async (name: string, environment: Record<string, string>) => {
    const endpoint = { ...(await freeEndpoint()), environment };
    await mkdir(join(folder, name));
    const daemon = await startSampanDaemon(join(folder, name), endpoint);
    atEnd(() => daemon.stop());
    return endpoint.host;
  };
  const asAdmin = (host: string, ...args: string[]) =>
    sampan(args, { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: administrator.password });
  const copy = (source: string, host: string, name: string) =>
    asAdmin(host, "artifact", "copy", source, `${host}/${name}`);
  /** Empties Ollama's store first, so that the pull downloads every blob. */
  const expectPull = async (name: string) => {
    await rm(blobs, { recursive: true, force: true });
    await client.run("pull", "--insecure", name);
    assert.ok(weights.equals(await readFile(weightsFile)), "the weights differ");
    assert.match(await client.run("show", name), /llama/);
  };
  const expectDenial = async (host: string) => {
    await rm(blobs, { recursive: true, force: true });
    const says = /it is private or does not exist, and Ollama cannot log in/;
    await client.fails(says, "pull", "--insecure", `${host}/${privateName}`);
    assert.ok(!existsSync(weightsFile));
  };

  const staging = await startRegistry("staging", { SAMPAN_AUTH: "none" });
  const library = await startOllamaLibrary(`http://${staging}/v2/library/tiny`);
  atEnd(library.stop);
  const publicName = `${registry.publicProject}/tiny:v1`;
  const privateName = `${registry.privateProject}/tiny:v1`;
  const staged = `${staging}/library/tiny:v1`;
  await client.run("create", staged);

  return [
    {
      name: "cannot push to a registry with logins, and prints why",
      async run() {
        const name = `${registry.host}/${publicName}`;
        await client.run("cp", staged, name);
        await client.fails(/Ollama cannot log in/, "push", "--insecure", name);
      },
    },
    {
      name: "pushes to a registry without logins, from which the model is copied",
      async run() {
        await client.run("push", "--insecure", staged);
        for (const name of [publicName, privateName]) await copy(staged, registry.host, name);
      },
    },
    { name: "pulls a public model", run: () => expectPull(`${registry.host}/${publicName}`) },
    { name: "is refused a private model, and prints why", run: () => expectDenial(registry.host) },
    {
      name: "pulls through a proxy cache, on a miss and on a hit",
      async run() {
        const { host } = registry;
        const endpoint = ["ollama", `http://${library.host}`, "--type", "docker-registry"];
        await asAdmin(host, "registry", "create", ...endpoint);
        await asAdmin(host, "project", "create", "ollama", "--proxy", "ollama", "--public");
        for (const _ of ["miss", "hit"]) await expectPull(`${host}/ollama/tiny:v1`);
      },
    },
    {
      name: "pulls a copy of a library's model from S3 with redirects",
      async run() {
        const weed = (await findWeed()) ?? assert.fail("SeaweedFS needs micromamba");
        await mkdir(join(folder, "s3"));
        const { place, stop } = await startSeaweedFs(weed, join(folder, "s3"));
        atEnd(stop);
        const host = await startRegistry("on-s3", {
          SAMPAN_BLOBS: `s3://${place.bucket}`,
          SAMPAN_S3_ENDPOINT: place.endpoint ?? "",
          SAMPAN_S3_REDIRECT: "20m",
          SAMPAN_S3_ACCESS_KEY: place.credentials?.accessKeyId ?? "",
          SAMPAN_S3_SECRET_KEY: place.credentials?.secretAccessKey ?? "",
        });
        await copy(`${library.host}/library/tiny:v1`, host, "library/tiny:v1");
        await expectPull(`${host}/library/tiny:v1`);
      },
    },
    {
      name: "pulls through two agents, which share the model and refuse a private one",
      async run() {
        const { daemon, invitation } = await startSupernode(join(folder, "supernode"));
        atEnd(() => end(daemon));
        for (const name of ["a", "b"]) {
          const environment = { SAMPAN_DEFAULT_REGISTRY: registry.host };
          const agent = await startAgent({ folder: join(folder, name), invitation, environment });
          atEnd(agent.stop);
          await expectPull(`${agent.mirror}/${publicName}`);
          const { fromPeers, fromSource } = (await agent.status()).receivedBytes;
          assert.equal(fromSource, 0);
          assert.ok(name === "a" || fromPeers > 0, "the second agent got nothing from the first");
          await expectDenial(agent.mirror);
        }
      },
    },
  ];
}
