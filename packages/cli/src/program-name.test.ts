import { equal } from "node:assert/strict";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { asCalledHere, commandToJoin, detectProgram } from "./program-name.ts";
import { createDirectory } from "./testing/running-server.ts";

/** Creates a program, a global link to it, a project's link to it, and an unrelated `sampan`. */
async function createFiles(context: TestContext) {
  const root = await createDirectory(context);
  const script = join(root, "clone", "sampan.cjs");
  const other = join(root, "other", "sampan");
  const global = join(root, "bin", "sampan");
  const local = join(root, "project", "node_modules", ".bin", "sampan");
  for (const path of [script, other, global, local])
    await mkdir(dirname(path), { recursive: true });
  for (const path of [script, other]) await writeFile(path, "");
  for (const path of [global, local]) await symlink(script, path);
  return { root, script, other, global, local };
}

test("npx is suggested only when npm started the program inside its clone", async (context) => {
  const { script } = await createFiles(context);
  const clone = `${dirname(script)}/`;
  const launch = { script, clone, environment: { npm_command: "exec" } };
  equal(detectProgram({ ...launch, workingDirectory: dirname(script) }), "npx sampan");
  equal(detectProgram({ ...launch, workingDirectory: join(clone, "docs") }), "npx sampan");
  equal(detectProgram({ ...launch, workingDirectory: `${dirname(script)}-2` }), `node ${script}`);
  equal(detectProgram({ ...launch, workingDirectory: clone, clone: null }), `node ${script}`);
  equal(detectProgram({ ...launch, workingDirectory: clone, environment: {} }), `node ${script}`);
});

test("an installed program is called sampan only if the shell finds it", async (context) => {
  const { root, other, global, local } = await createFiles(context);
  const detect = (script: string, ...path: string[]) => {
    const environment = { npm_command: "exec", PATH: path.map(dirname).join(":") };
    return detectProgram({ script, workingDirectory: root, environment, clone: null });
  };
  equal(detect(global, global, other), "sampan");
  equal(detect(global), global);
  equal(detect(global, other, global), global);
  equal(detect(local, local), local);
  equal(detect("/opt/jo's apps/sampan"), "'/opt/jo'\\''s apps/sampan'");
});

test("the release archive is called by its launcher, because there may be no node", async (context) => {
  const { root, global } = await createFiles(context);
  const script = join(root, "lib/sampan/packages/cli/bin/dfget.cjs");
  const launch = { script, workingDirectory: "/", environment: {}, clone: null };
  equal(detectProgram(launch), global);
  equal(detectProgram({ ...launch, environment: { PATH: dirname(global) } }), "sampan");
  equal(detectProgram({ ...launch, clone: join(root, "lib/sampan") }), `node ${script}`);
});

test("commands in backticks are rewritten, and other words are not", () => {
  const text = "make a new one with `sampan supernode token`; sampan is its name";
  equal(asCalledHere(text, {}), text);
  equal(
    asCalledHere(text, { program: "'/$&/sampan'" }),
    "make a new one with `'/$&/sampan' supernode token`; sampan is its name",
  );
});

test("the join command passes no token to npx, and suggests no npx to another machine", () => {
  const here = { address: "127.0.0.1:8002", token: "join_secret" };
  equal(commandToJoin("sampan", here), "sampan agent join 127.0.0.1:8002 --token join_secret");
  equal(
    commandToJoin("npx sampan", here),
    "SAMPAN_JOIN_TOKEN=join_secret npx sampan agent join 127.0.0.1:8002",
  );
  equal(
    commandToJoin("npx sampan", { ...here, address: "s1.example.com:8002" }),
    "sampan agent join s1.example.com:8002 --token join_secret",
  );
});
