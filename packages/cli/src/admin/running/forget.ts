// `sampan running forget`: drops nodes from the inventory of running images.

import { CommandFailure } from "../../failure.ts";
import { confirm, printDone, yesOption } from "../client/results.ts";
import { verb } from "../client/verb.ts";
import { counted } from "../retention/policy.ts";

export const forgetVerb = verb<{ source?: string; silent?: boolean; yes?: boolean }>({
  name: "forget",
  words: { "[NODE]": "the name or ID of the node" },
  description:
    "Drop a node that is gone for good. Rules may then delete the images that only it ran. " +
    "Needs an administrator.",
  options: [
    {
      flags: "--silent",
      means: "only nodes that have not reported for 15 minutes; all without NODE",
    },
    { flags: "--source <SOURCE>", means: "only nodes of this source, such as agents or reporter" },
    yesOption,
  ],
  notes: "A node that still reports is back within ten minutes.",
  examples: ["sampan running forget worker-7", "sampan running forget --silent --yes"],
  async run(call, node?: string) {
    const { source, silent } = call.options;
    if (node === undefined && silent !== true)
      throw new CommandFailure("name a node, or pass --silent to forget all silent nodes", 2);
    const whose = node === undefined ? "all silent nodes" : `the node ${node}`;
    await confirm(call, `The images of ${whose} will no longer count as running.`);
    const { body } = await call.server.demand("DELETE /running/nodes", {
      query: { node, source, silent },
    });
    printDone(call, { text: `forgot ${counted(body.nodes, "node")}`, json: body });
  },
});
