// Runs the completion script in bash.

import { equal, match } from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { main } from "./main.ts";
import { createTestTerminal } from "./testing/terminal.ts";

async function scriptFor(shell: string): Promise<string> {
  const terminal = createTestTerminal();
  equal(await main(["completion", shell], terminal), 0);
  return terminal.output();
}

test("bash completes nouns, verbs and options", async () => {
  const script = await scriptFor("bash");
  const check = async (line: string, expected: string) => {
    const words = line.split(" ").map((word) => `'${word}'`);
    const press = `COMP_WORDS=(${words.join(" ")}); COMP_CWORD=${words.length - 1}; _sampan`;
    const bash = ["-c", `${script}\n${press}; echo "\${COMPREPLY[*]}"`];
    equal((await promisify(execFile)("bash", bash)).stdout, `${expected}\n`, line);
  };
  await check("sampan proj", "project");
  await check("sampan member ", "add list update remove");
  await check("sampan --json tag immutable ", "list add delete");
  await check("sampan member add team-a alice --r", "--role --repository");
  await check("sampan nothing ", "");
});

test("another shell is refused", async () => {
  match(await scriptFor("zsh"), /^autoload .*bashcompinit/);
  const terminal = createTestTerminal();
  equal(await main(["completion", "tcsh"], terminal), 2);
  match(terminal.errors(), /Allowed choices are bash, zsh/);
});
