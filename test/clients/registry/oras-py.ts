// ORAS's library for Python, with its defaults. One client object keeps one token for all its calls.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { programFolder } from "../built-programs.ts";
import type { Bench, Check, Client } from "../client.ts";
import { pythonLibrary } from "../python-library.ts";
import { sampan } from "../swarm/cluster.ts";

const library = pythonLibrary("oras-py", "oras", "0.2.43");

export const orasPy: Client = {
  name: "oras-py",
  needs: [library],
  needsRoot: false,
  onlyWay: "http",
  notInShortRun: true,
  prepare,
};

/** A method of the client, and its keyword arguments. */
interface Step {
  readonly call: "push" | "pull" | "delete_tag";
  readonly with: object;
}

type Login = readonly [name: string, password: string];

async function prepare({ folder, registry }: Bench): Promise<readonly Check[]> {
  const { host, publicProject, privateProject, username, password } = registry;
  const admin: Login = [username, password];
  const python = (login: Login | null, ...steps: Step[]) =>
    run(
      join(programFolder(library), "bin", "python"),
      [join(root, "test", "clients", "registry", "oras-py.py")],
      {
        input: JSON.stringify({ host, login, steps }),
        directory: folder,
        environment: { HOME: folder },
        inheritEnvironment: false,
      },
    );
  const asAdmin = (...args: string[]) =>
    sampan(args, { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: password });
  const createRobot = async (name: string, actions: string): Promise<Login> => {
    const allowed = ["--project", `${privateProject}`, "--allow", `repository:${actions}`];
    const robot = JSON.parse(await asAdmin("robot", "create", name, ...allowed, "--json"));
    return [robot.name, robot.secret];
  };

  /** Returns the steps that push several new files and pull them, and a check of the pulled copies. */
  const artifact = async (repository: string, options: object = {}) => {
    const outdir = await mkdtemp(join(folder, "pulled-"));
    const contents = [1, 2, 3, 4].map(() => randomBytes(3_000_000));
    const files = contents.map((content) => `${content.toString("hex", 0, 6)}.bin`);
    for (const [index, content] of contents.entries()) {
      await writeFile(join(folder, `${files[index]}`), content);
    }
    const target = `${host}/${repository}:v1`;
    return {
      push: { call: "push", with: { target, files, ...options } } satisfies Step,
      pull: { call: "pull", with: { target, outdir } } satisfies Step,
      delete: { call: "delete_tag", with: { container: target, tag: "v1" } } satisfies Step,
      async expectPulled() {
        for (const [index, content] of contents.entries()) {
          assert.ok(content.equals(await readFile(join(outdir, `${files[index]}`))));
        }
      },
    };
  };
  const expectRoundTrip = async (login: Login, repository: string, options?: object) => {
    const { push, pull, expectPulled } = await artifact(repository, options);
    await python(login, push, pull);
    await expectPulled();
  };

  return [
    { name: "pushes and pulls", run: () => expectRoundTrip(admin, `${privateProject}/py`) },
    {
      name: "pushes in chunks as a robot",
      run: async () =>
        expectRoundTrip(
          await createRobot("py-writer", "pull,push"),
          `${privateProject}/py-chunks`,
          {
            do_chunked: true,
            chunk_size: 1_000_000,
          },
        ),
    },
    {
      name: "pushes to two repositories and deletes with one client",
      async run() {
        const first = await artifact(`${privateProject}/py-first`);
        const second = await artifact(`${publicProject}/py-second`);
        await python(admin, first.push, second.push, first.pull, first.delete);
        await python(null, second.pull);
        await Promise.all([first.expectPulled(), second.expectPulled()]);
        await assert.rejects(python(admin, first.pull), /Not Found/);
      },
    },
    {
      name: "cannot push to a virtual project, and prints why",
      async run() {
        await asAdmin("project", "create", "py-virtual", "--virtual", publicProject);
        const { push } = await artifact("py-virtual/py");
        await assert.rejects(python(admin, push), /it is a virtual project/);
      },
    },
    {
      name: "cannot push as a robot that may only pull, and prints why",
      async run() {
        const { push } = await artifact(`${privateProject}/py`);
        const reader = await createRobot("py-reader", "pull");
        await assert.rejects(python(reader, push), /it needs the push permission/);
      },
    },
  ];
}
