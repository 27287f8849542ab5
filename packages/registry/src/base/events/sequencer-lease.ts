// The record that names the process that sequences events.

import { single } from "../meta/key-formats.ts";
import { json, table } from "../meta/table.ts";

export const sequencerLease = table({
  prefix: "SL",
  key: single,
  value: json<{ readonly owner: string }>(),
  name: "the lease of the event sequencer",
  repair: "delete",
});
