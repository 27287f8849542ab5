import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { main } from "../main.ts";
import { createDirectory } from "../testing/running-server.ts";
import { createTestTerminal } from "../testing/terminal.ts";

test("serve registry starts with supernode flags, and warns that they do nothing", async (context) => {
  const terminal = createTestTerminal({
    environment: {
      SAMPAN_DATA: await createDirectory(context),
      SAMPAN_LISTEN: "127.0.0.1:0",
      SAMPAN_ADMIN_LISTEN: "off",
      SAMPAN_ADVISORY_FEED: "off",
    },
  });
  let log = "";
  const write = (text: string): void => {
    log += text;
    if (text.includes('"msg":"ready"')) terminal.stop();
  };
  const flags = "--supernode-listen 127.0.0.1:0 --supernode-address s:1 --supernode-cache 1G";
  const argv = ["serve", "registry", ...flags.split(" ")];
  equal(await main(argv, { ...terminal, logStream: { write } }), 0, terminal.errors());
  match(log, /"msg":"ready"/);
  for (const name of ["supernodeListen", "supernodeAddress", "supernodeCache"]) {
    match(log, new RegExp(`${name} has no effect: this process runs no supernode`));
  }
});
