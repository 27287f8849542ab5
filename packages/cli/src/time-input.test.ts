import { doesNotMatch, match } from "node:assert/strict";
import { test } from "node:test";
import { scriptedApi } from "./testing/scripted-api.ts";

// Each test file has its own process.
process.env["TZ"] = "Asia/Kolkata";

const commands = [
  "audit list --since",
  "audit export --until",
  "tag history a/b:c --at",
  "tag rollback a/b:c --to",
  "trash restore a/b --at",
  "allowlist expire",
  "allowlist add CVE-2024-3094 --until",
  "clock confirm --time",
  "kv restore --to",
];

test("every command takes the same times, and warns about one without a zone", async (context) => {
  const run = await scriptedApi(context, {});
  for (const command of commands) {
    const errorsOf = async (time: string) => (await run([...command.split(" "), time])).err;
    match(await errorsOf("Jan 31, 2126, 9:00:00 AM"), /^warning: .* the offset \+05:30 /, command);
    match(await errorsOf("soon"), /; expected/, command);
    const relative = command.startsWith("allowlist") ? "in 10m" : "10m ago";
    for (const time of ["2126年1月31日 09:00:00 UTC+5:30", "2126-01-31", relative])
      doesNotMatch(await errorsOf(time), /warning|; expected/, `${command} ${time}`);
  }
});

test("the registry gets the moment that was given", async (context) => {
  const run = await scriptedApi(context, {});
  const sent = async (command: string, time: string) =>
    decodeURIComponent((await run([...command.split(" "), time])).asked.join());
  match(await sent("tag history a/b:c --at", "2026-01-31 09:00"), /T09:00:00\.000Z/);
  match(await sent("audit list --until", "2026-01-31 09:00:00.250 +0100"), /08:00:00\.250\]/);
  match(await sent("clock confirm --time", "2026-01-31 09:00 UTC+1"), /T08:00:00Z"/);
  match(await sent("clock confirm --time", "2026-01-31 09:00"), /T09:00:00"/);
});
