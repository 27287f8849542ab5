// `dfget hf://…` against a local stand-in for the Hub.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { sampanProgram } from "../clients/registry/registry-under-test.ts";
import { Hub } from "../clients/swarm/hub-server.ts";
import { tryRun } from "../harness/command.ts";

const files = {
  "config.json": Buffer.from("{}"),
  empty: Buffer.of(),
  "fp16/model.safetensors": Buffer.from("weights"),
  "fp16/100% 模型#?.txt": Buffer.from("notes"),
};

async function setUp(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-hub-"));
  const hub = await new Hub().start();
  t.after(() => hub.stop());
  t.after(() => rm(directory, { recursive: true, maxRetries: 5 }));
  const HF_TOKEN_PATH = join(directory, "token");
  const environment = {
    HF_ENDPOINT: `${hub.url}/`,
    HF_TOKEN: "",
    HF_TOKEN_PATH,
    DFGET_AGENT: "off",
  };
  const dfget = async (...args: string[]): Promise<string> => {
    const command = [sampanProgram(), "get", ...args];
    const { code, stdout, stderr } = await tryRun(process.execPath, command, {
      directory,
      environment,
    });
    return `${code} ${stdout}${stderr}`;
  };
  return { hub, dfget, at: (...path: string[]) => join(directory, ...path) };
}

test("a private repository comes from one commit, and files of another are reported", async (t) => {
  const { hub, dfget, at } = await setUp(t);
  hub.tokens = ["hf_secret"];
  const commit = hub.commit("Team/Model", "main", files);
  match(await dfget("hf://Team/Model"), /^1 .*401.*HF_TOKEN/);
  hub.onRequest = (path) => {
    const next = { ...files, "config.json": Buffer.from("[]") };
    if (path.includes("/tree/")) hub.commit("Team/Model", "main", next);
  };
  await writeFile(at("token"), "hf_secret\n");
  match(await dfget("hf://Team/Model"), new RegExp(`^0 .*${commit}`, "s"));
  match(await dfget("hf://Team/Model"), /^1 .*config\.json.*--overwrite.*1 of 4 files failed/s);
  for (const [path, content] of Object.entries(files)) {
    deepEqual(await readFile(at("Model", path)), content);
  }
  const before = hub.cdnBytes;
  match(await dfget("hf://Team/Model", "--overwrite"), /^0 /);
  deepEqual([await readFile(at("Model/config.json"), "utf8"), hub.cdnBytes], ["[]", before]);
});

test("a gated repository suggests HF_TOKEN, or a request for access", async (t) => {
  const { hub, dfget } = await setUp(t);
  hub.tokens = ["hf_secret"];
  hub.isGated = true;
  hub.commit("a/b", "main", files);
  const anonymous = await dfget("hf://a/b");
  match(anonymous, /^1 .*401.*set HF_TOKEN/s);
  doesNotMatch(anonymous, /--header/);
  match(await dfget("hf://a/b/config.json", "--hf-token", "other"), /^1 .*403.*request access/s);
});

test("a URL can name a revision, a data set, a directory or one file", async (t) => {
  const { hub, dfget, at } = await setUp(t);
  hub.tokens = ["t"];
  hub.commit("datasets/a/b", "refs/pr/1", files);
  const flags = ["--hf-token", "t", "--hf-base-url", hub.url];
  match(await dfget("hf://datasets/a/b@refs/pr/1/fp16/", "-I", "*.safetensors", ...flags), /^0 /);
  deepEqual(await readdir(at("fp16")), ["model.safetensors"]);
  flags.push("--hf-revision", "refs/pr/1");
  match(await dfget("hf://datasets/a/b/fp16/model.safetensors", ...flags), /^0 /);
  equal(await readFile(at("model.safetensors"), "utf8"), "weights");
  match(await dfget("hf://datasets/a/b/absent", ...flags), /^1 .*no such file/);
  match(await dfget("hf://datasets/a"), /^2 .*OWNER\/NAME/);
});

test("an unsafe path or a wrong checksum leaves no file", async (t) => {
  const { hub, dfget, at } = await setUp(t);
  hub.commit("a/b", "unsafe", { ...files, "../outside": Buffer.of(1) });
  match(await dfget("hf://a/b@unsafe"), /^1 .*not a safe file name/);
  deepEqual(await readdir(at()), []);
  hub.commit("a/b", "main", files);
  hub.corrupts = true;
  match(await dfget("hf://models/a/b", "-r"), /^1 .*digest mismatch.*3 of 4 files failed/s);
  deepEqual((await readdir(at("b"), { recursive: true })).sort(), ["empty"]);
});
