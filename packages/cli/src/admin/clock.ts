// `sampan clock confirm`: ends the wait after a leap of the registry's clock.

import { printJson } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { readTime } from "../time-input.ts";
import { confirm, yesOption } from "./client/results.ts";
import { type Call, type Noun, verb } from "./client/verb.ts";

export const clockNoun: Noun = {
  name: "clock",
  description: "Confirm the registry's clock after a leap.",
  verbs: [
    verb({
      name: "confirm",
      description:
        "Confirm that the registry's clock is right after a leap. Until then, retention, the recycle " +
        "bin and garbage collection leave the skipped time out of all ages. Without this command, " +
        "that ends after a day, unless the leap was over four days. Requires an administrator.",
      notes: "It fails if the registry's clock differs from the given time by over a minute.",
      options: [
        {
          flags: "--time <time>",
          means: "the right time (default: this machine's)",
          parse: parseClockTime,
        },
        yesOption,
      ],
      examples: ["sampan clock confirm", "sampan clock confirm --time 2027-01-31T12:00:00Z"],
      run: confirmClock,
    }),
  ],
};

/** The registry reads a time without a zone in its own zone, so such a time is sent without one. */
function parseClockTime(text: string, _: unknown, terminal: Terminal): string {
  const { ms, lacksZone } = readTime(text, terminal, {
    expected: "a time such as 2027-01-31T12:00:00Z",
    withoutZone: "in the registry's time zone",
  });
  return new Date(ms)
    .toISOString()
    .replace(".000", "")
    .replace("Z", lacksZone ? "" : "Z");
}

async function confirmClock({
  options,
  server,
  terminal,
}: Call<{ readonly time?: string; readonly yes?: boolean }>): Promise<void> {
  // On the registry's own host, this machine's clock is the one in doubt.
  if (options.time === undefined) {
    await confirm({ options, terminal }, `You confirm that it is ${new Date().toUTCString()}.`);
  }
  const time = options.time ?? new Date().toISOString();
  await server.demand("POST /system/clock/confirm", { body: { time } });
  if (options.json === true) printJson(terminal, { confirmed: time });
  else terminal.out(`confirmed that it is ${time}\n`);
}
