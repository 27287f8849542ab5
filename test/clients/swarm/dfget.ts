// The dfget program downloads from real servers: directly, through agents and as a temporary peer.

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmod, chown, mkdir, mkdtemp, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { type Daemon, run, startDaemon, tryRun } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { type AgentNode, end, type Invitation, startAgent, startSupernode } from "./cluster.ts";
import { authorization, type Sources, sourceNeeds, startSources } from "./dfget-sources.ts";
import { proxyChecks, proxyNeeds } from "./http-proxy.ts";

export const dfget: Client = {
  name: "dfget",
  needs: [...sourceNeeds, ...proxyNeeds, { command: "mount", packages: ["mount"] }],
  // It mounts a small filesystem to fill.
  needsRoot: true,
  onlyWay: "http",
  prepare,
};

/** Large enough for three parallel ranges. */
const fileBytes = 9 * 1024 * 1024 + 17;
/** At this rate, a download lasts until the check ends it. */
const slowly = ["--rate-limit", "16KiB"];

interface World {
  readonly sources: Sources;
  readonly agents: readonly [AgentNode, AgentNode];
  readonly invitation: Invitation;
  /** The content of `file.bin`. */
  readonly content: Buffer;
  /** The temporary directory of dfget. */
  readonly temporary: string;
  /** Returns a path in a new, empty directory. */
  newOutput(): Promise<string>;
  /** Returns all that dfget printed. Throws if it exits with another code. */
  get(args: readonly string[], code?: number, wrapper?: readonly string[]): Promise<string>;
  /** Starts dfget, and waits until it has recorded some progress. */
  begin(url: string, output: string, args: readonly string[]): Promise<Daemon>;
}

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { folder, atEnd } = bench;
  const sources = await startSources(bench);
  const supernode = await startSupernode(join(folder, "supernode"), sources.trust);
  atEnd(() => end(supernode.daemon));
  const { invitation } = supernode;
  const startNamed = async (name: string) => {
    const environment = sources.trust;
    const agent = await startAgent({ folder: join(folder, name), invitation, environment });
    atEnd(agent.stop);
    return agent;
  };
  const agents = await Promise.all([startNamed("agent-1"), startNamed("agent-2")]);
  const content = randomBytes(fileBytes);
  await sources.put("file.bin", content);

  const temporary = await mkdtemp(join(folder, "tmp-"));
  const program = join(dirname(sampanProgram()), "dfget.cjs");
  const environment = {
    ...sources.trust,
    ...sources.storage,
    DFGET_AGENT: "off",
    TMPDIR: temporary,
  };
  const world: World = {
    sources,
    agents,
    invitation,
    content,
    temporary,
    newOutput: async () => join(await mkdtemp(join(folder, "out-")), "out"),
    get: async (args, code = 0, wrapper = []) => {
      const result = await tryRun("env", [...wrapper, program, ...args], { environment });
      const said = result.stderr + result.stdout;
      assert.equal(result.code, code, `dfget exited with ${result.code}:\n${said}`);
      return said;
    },
    begin: async (url, output, args) => {
      const logFile = join(await mkdtemp(join(folder, "log-")), "dfget.log");
      const daemon = startDaemon(program, [url, "-O", output, ...args], { environment, logFile });
      atEnd(daemon.stop);
      await daemon.waitFor("a finished part", async () => {
        const names = await readdir(join(dirname(output), ".out.dfget")).catch(() => []);
        return names.some((name) => name.endsWith(".done"));
      });
      return daemon;
    },
  };
  return [
    ...sourceChecks(world),
    ...faultChecks(world),
    ...handOverChecks(world),
    ...swarmChecks(world),
    ...(await proxyChecks(bench, sources, invitation)),
  ];
}

function sourceChecks({ sources, agents, content, get, begin, newOutput }: World): Check[] {
  const names = [...sources.urls.keys()].join(", ");
  const digest = `sha256:${createHash("sha256").update(content).digest("hex")}`;
  /** Runs `check` for all sources at once, each with an output of its own. */
  const forEach = async (check: (base: string, output: string) => Promise<void>) => {
    const failures: string[] = [];
    await Promise.all(
      [...sources.urls].map(async ([name, base]) =>
        check(base, await newOutput()).catch((error) => failures.push(`${name}: ${error}`)),
      ),
    );
    if (failures.length > 0) throw new Error(failures.join("\n"));
  };
  return [
    {
      name: `downloads directly and resumes after kill -9: ${names}`,
      run: () =>
        forEach(async (base, output) => {
          const url = `${base}/file.bin`;
          await kill(await begin(url, output, ["--digest", digest, ...slowly]));
          assert.deepEqual(await readdir(dirname(output)), [".out.dfget"]);
          assert.match(await get([url, "-O", output, "--digest", digest]), /resuming/);
          await expectOnly(output, content);
        }),
    },
    {
      name: `downloads through two agents, with one copy from nginx for each URL: ${names}`,
      run: async () => {
        await sources.put("shared.bin", content);
        await forEach(async (base, output) => {
          for (const { mirror } of agents) {
            const flags = ["--agent", mirror, "--disable-back-to-source", "--overwrite"];
            await get([`${base}/shared.bin`, "-O", output, ...flags]);
            await expectOnly(output, content);
          }
        });
        const copies = (await sources.sentBytes("shared.bin")) / fileBytes / 2;
        assert.ok(copies >= 1 && copies < 1.2, `nginx sent ${copies} copies for each URL`);
      },
    },
    {
      name: `downloads a directory, and skips its files the second time: ${names}`,
      run: async () => {
        const paths = ["a.txt", "sub/b c+%ü.txt", "sub/deeper/d.txt"];
        for (const path of paths) await sources.put(`tree/${path}`, Buffer.from(path));
        await forEach(async (base, output) => {
          await get([`${base}/tree`, "-r", "-O", output]);
          const found = await readdir(output, { recursive: true });
          assert.deepEqual(found.sort(), [...paths, "sub", "sub/deeper"].sort());
          for (const path of paths) assert.equal(await readFile(join(output, path), "utf8"), path);
          if (base !== sources.http) return;
          assert.equal((await get([`${base}/tree/`, "-O", output])).match(/skipped/g)?.length, 3);
        });
      },
    },
    {
      name: `does not mix the versions of a file that changed after a kill: ${names}`,
      run: async () => {
        const outputs = new Map<string, string>();
        await sources.put("changing.bin", content);
        await forEach(async (base, output) => {
          outputs.set(base, output);
          await kill(await begin(`${base}/changing.bin`, output, slowly));
        });
        const changed = randomBytes(fileBytes);
        await sources.put("changing.bin", changed);
        await forEach(async (base) => {
          const output = outputs.get(base) ?? "";
          assert.doesNotMatch(await get([`${base}/changing.bin`, "-O", output]), /resuming/);
          await expectOnly(output, changed);
        });
      },
    },
  ];
}

function faultChecks({ sources, content, get, begin, newOutput }: World): Check[] {
  const url = `${sources.http}/file.bin`;
  return [
    {
      name: "refuses a second download to one output, and resumes after Ctrl-C",
      run: async () => {
        const output = await newOutput();
        const first = await begin(url, output, slowly);
        assert.match(await get([url, "-O", output], 1), /another dfget .* is already downloading/);
        assert.equal(await kill(first, "SIGINT"), 130);
        assert.match(await get([url, "-O", output]), /resuming/);
        await expectOnly(output, content);
      },
    },
    {
      name: "leaves nothing after a wrong digest",
      run: async () => {
        const output = await newOutput();
        const said = await get([url, "-O", output, "--digest", `sha256:${"0".repeat(64)}`], 1);
        assert.match(said, /digest mismatch/);
        assert.deepEqual(await readdir(dirname(output)), []);
      },
    },
    {
      name: "reports a full disk and leaves nothing on it, whether or not the size is known",
      run: async () => {
        const disk = await newOutput();
        await mkdir(disk);
        await run("mount", ["-t", "tmpfs", "-o", "size=2m", "tmpfs", disk]);
        try {
          const output = ["-O", join(disk, "out")];
          assert.match(await get([url, ...output], 1), /not enough space/);
          assert.match(await get([`${sources.http}/stream/file.bin`, ...output], 1), /is full/);
          assert.deepEqual(await readdir(disk), []);
        } finally {
          await run("umount", [disk]);
        }
      },
    },
  ];
}

function handOverChecks({ sources, agents, content, get, begin, newOutput }: World): Check[] {
  const [agent, other] = agents;
  const link = "--force-hard-link";
  const through = (output: string, name = "file.bin", { mirror } = agent) => [
    ...[`${sources.http}/${name}`, "-O", output, "--overwrite"],
    ...["--agent", mirror, "--disable-back-to-source"],
  ];
  return [
    {
      name: "gives another user a copy of their own, or a link that they cannot change",
      run: async () => {
        const uid = 65534;
        const asUser = ["setpriv", `--reuid=${uid}`, `--regid=${uid}`, "--clear-groups"];
        const output = await newOutput();
        await chmod(dirname(output), 0o755);
        assert.match(await get([...through(output), link], 1, asUser), /permission denied/);
        await chown(dirname(output), uid, uid);
        assert.match(await get(through(output), 0, asUser), /from the supernode/);
        await expectOnly(output, content);
        assert.equal((await stat(output)).uid, uid);
        assert.match(await get([...through(output), link], 0, asUser), /from the agent's cache/);
        await expectOnly(output, content);
        assert.equal((await stat(output)).nlink, 2);
        for (const command of [
          ["chmod", "u+w", output],
          ["ls", join(agent.folder, "data", "pieces")],
        ]) {
          assert.match((await tryRun("env", [...asUser, ...command])).stderr, /permi/i);
        }
      },
    },
    {
      name: "is not affected by an edit of a hard link, also while the agent is stopped",
      run: async () => {
        for (const name of ["running", "stopped"]) {
          await sources.put(name, content);
          const edited = await newOutput();
          await get([...through(edited, name), link]);
          if (name === "stopped") await agent.stop();
          await writeFile(edited, Buffer.alloc(fileBytes), { flag: "r+" });
          if (name === "stopped") await agent.restart();
          for (const node of [other, agent]) {
            const output = await newOutput();
            await get(through(output, name, node));
            await expectOnly(output, content);
          }
          await expectOnly(edited, Buffer.alloc(fileBytes));
        }
      },
    },
    {
      name: "copies to another filesystem until it is full, and cannot link there",
      run: async () => {
        const output = await newOutput();
        await run("mount", ["-t", "tmpfs", "-o", "size=12m", "tmpfs", dirname(output)]);
        try {
          assert.match(await get([...through(output), link], 1), /another mount/);
          await get(through(output));
          assert.match(await get(through(output), 1), /not enough space/);
          await expectOnly(output, content);
        } finally {
          await run("umount", [dirname(output)]);
        }
      },
    },
    {
      name: "streams in a mount namespace without the agent's cache",
      run: async () => {
        const script = 'mount -t tmpfs tmpfs "$0" && exec "$@"';
        const apart = ["unshare", "--mount", "sh", "-c", script, agent.folder];
        const output = await newOutput();
        await get(through(output), 0, apart);
        await expectOnly(output, content);
        assert.match(await get([...through(output), link], 1, apart), /cannot open the agent's/);
      },
    },
    {
      name: "completes the ranges of a killed download from the agent's cache",
      run: async () => {
        const output = await newOutput();
        await kill(await begin(`${sources.http}/file.bin`, output, slowly));
        assert.match(await get(through(output)), /from an earlier run, .* from the agent's cache/);
        await expectOnly(output, content);
      },
    },
  ];
}

function swarmChecks(world: World): Check[] {
  const { sources, content, invitation, temporary, get, begin, newOutput } = world;
  const [agent, other] = world.agents;
  const url = `${sources.http}/file.bin`;
  const through = ["--agent", agent.mirror];
  return [
    {
      name: "gets a cached private file from an agent only with the source's credentials",
      run: async () => {
        await sources.put("private/file.bin", content);
        const output = await newOutput();
        const args = [`${sources.http}/private/file.bin`, "-O", output, ...through, "--overwrite"];
        await get([...args, "-H", `Authorization: ${authorization}`]);
        await expectOnly(output, content);
        assert.match(await get(args, 1), /401/);
      },
    },
    {
      name: "joins as a temporary peer, and removes its own files and those of a killed one",
      run: async () => {
        const output = await newOutput();
        const joining = ["--supernode", invitation.address, "--token", invitation.token];
        const args = [...joining, "--disable-back-to-source"];
        await kill(await begin(url, output, [...args, "--rate-limit", "256KiB"]));
        assert.equal((await readdir(temporary)).length, 1);
        assert.match(await get([url, "-O", output, ...args]), /as a temporary peer.*resuming/s);
        await expectOnly(output, content);
        assert.deepEqual(await readdir(temporary), []);
      },
    },
    {
      name: "continues from the source when its agent is killed",
      run: async () => {
        const output = await newOutput();
        const slowUrl = `${sources.http}/slow/file.bin`;
        const running = await begin(slowUrl, output, ["--agent", other.mirror]);
        const exited = once(running.process, "exit");
        await sources.speedUp();
        await kill(other.daemon);
        await exited;
        const said = await readFile(running.logFile, "utf8");
        assert.match(said, /continuing from the source.*resuming.*saved/s);
        await expectOnly(output, content);
      },
    },
  ];
}

/** Returns the exit code. */
async function kill({ process }: Daemon, signal: NodeJS.Signals = "SIGKILL") {
  const exited = once(process, "exit");
  process.kill(signal);
  await exited;
  return process.exitCode;
}

async function expectOnly(output: string, content: Uint8Array): Promise<void> {
  assert.deepEqual(await readdir(dirname(output)), [basename(output)]);
  assert.ok((await readFile(output)).equals(content), `${output} has the wrong content`);
}
