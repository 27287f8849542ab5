// Runs etcdctl against PD. It spreads its calls over all the endpoints.

import assert from "node:assert/strict";
import { expectRefusal, run } from "../../../harness/command.ts";
import type { Check } from "../../client.ts";

/** Returns the `host:port` of each member. */
export async function memberAddresses(pd: string): Promise<readonly string[]> {
  const lines = (await run("etcdctl", ["--endpoints", pd, "member", "list"])).trim().split("\n");
  return lines.map((line) => new URL(line.split(", ")[4] ?? "").host);
}

export function etcdctlChecks(endpoints: readonly string[]): readonly Check[] {
  const options = ["--endpoints", endpoints.join(), "--dial-timeout=30s", "--command-timeout=30s"];
  const argsOf = (line: string) => [...options, ...line.split(" ")];
  const etcdctl = (line: string, input = "") => run("etcdctl", argsOf(line), { input });
  return [
    {
      name: "runs etcdctl's put, get, txn, del, compaction and watch",
      async run() {
        const first: number = JSON.parse(await etcdctl("put ctl/a 1 -w json")).header.revision;
        assert.match(await etcdctl("txn", 'value("ctl/a") = "1"\n\nput ctl/a 2\n\n\n'), /^SUCCESS/);
        assert.equal(await etcdctl("get --prefix ctl/"), "ctl/a\n2\n");
        assert.equal(await etcdctl(`get ctl/a --rev ${first}`), "ctl/a\n1\n");
        assert.equal(await etcdctl("del --prefix ctl/"), "1\n");
        await etcdctl(`compaction ${first + 1}`);
        const says = /required revision has been compacted/;
        await expectRefusal("etcdctl", argsOf(`get ctl/a --rev ${first}`), { says });
        await expectRefusal("etcdctl", argsOf(`watch ctl/a --rev ${first}`), { says });
      },
    },
    {
      name: "gets etcdctl's lock when the lease of its holder expires",
      async run() {
        const [, lease] = (await etcdctl("lease grant 3")).split(" ");
        await etcdctl(`put ctl-lock/holder x --lease ${lease}`);
        assert.equal(await etcdctl("lock ctl-lock echo held"), "held\n");
        assert.match(await etcdctl(`lease timetolive ${lease}`), /already expired/);
        assert.equal(await etcdctl("get --prefix ctl-lock"), "");
      },
    },
    {
      name: "finds healthy members and one leader with etcdctl",
      async run() {
        assert.deepEqual(await memberAddresses(endpoints.join()), endpoints);
        await etcdctl("endpoint health");
        const statuses = (await etcdctl("endpoint status")).trim().split("\n");
        assert.equal(statuses.filter((line) => line.split(", ")[4] === "true").length, 1);
      },
    },
  ];
}
