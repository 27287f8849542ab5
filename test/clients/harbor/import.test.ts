import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { failuresOf, importCommand } from "./import-command.ts";
import { startReplay } from "./import-replay.ts";

test("the command imports a Harbor with its rules off, and --finish switches them on", async (t) => {
  const { harbor, sampan, edit, read } = await startReplay(t);
  const command = importCommand(harbor, sampan);
  const switches = async () => {
    const { team, replication, schedules } = await read();
    const rules = [...(team?.webhooks ?? []), ...(replication ?? [])];
    const on = rules.filter(({ enabled }) => enabled !== false).map(({ name }) => name);
    return [on, team?.quota, team?.retention?.schedule !== undefined, schedules?.gc !== undefined];
  };
  const { code, stdout, stderr } = await command.run();
  equal(code, 0, stdout + stderr);
  match(stdout, /new secret.*robot acme-team\+ci:.*\n {2}copied +2 /s);
  doesNotMatch(stdout + stderr, /Webhook-secret/);
  ok(await sampan.registry.resolve("acme-team/group/app-0", "v0"));
  deepEqual(await switches(), [[], "unlimited", false, false]);

  edit("/configurations", /("read_only":\{[^}]*"value":)false/, "$1true");
  deepEqual(failuresOf(await command.report("--finish")), []);
  deepEqual(await switches(), [["deploy", "acme-pull", "acme-push"], "20GiB", true, true]);
  equal((await read()).settings?.read_only, undefined);
});
