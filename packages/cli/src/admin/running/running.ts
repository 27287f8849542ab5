// `sampan running list|nodes|silent`: the images that run, and where.

import { artifactRoute } from "@sampan/registry/api";
import {
  type ApiRunningImage,
  type ApiRunningNode,
  type ApiRunningNodes,
  type ApiSilentNodes,
  runningStatusSchema,
} from "@sampan/registry/schema";
import { invalidValue } from "../../input.ts";
import { peek, printRows, responsesOf } from "../client/lists.ts";
import { parseImage } from "../client/names.ts";
import { printDone } from "../client/results.ts";
import type { ServerClient } from "../client/server-client.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Noun, verb } from "../client/verb.ts";
import { forgetVerb } from "./forget.ts";
import { countsText, nodesText, noReports } from "./running-text.ts";

type Status = ApiRunningImage["status"];

const page_size = 100;

function parseStatus(text: string): Status {
  const status = runningStatusSchema.enum.find((each) => each === text);
  if (status !== undefined) return status;
  throw invalidValue(text, "is not a status", `one of ${runningStatusSchema.enum.join(", ")}`);
}

async function* itemsOf<Item>(
  pages: AsyncIterable<{ readonly items?: readonly Item[] }>,
): AsyncGenerator<readonly Item[]> {
  for await (const { items = [] } of pages) yield items;
}

const list = verb<{ project?: string; status?: Status }>({
  name: "list",
  description: "List the images that run. Those on the most nodes come first.",
  options: [
    { flags: "--project <PROJECT>", means: "only the images of this project" },
    {
      flags: "--status <STATUS>",
      means: "only those that are scanned, not-scanned or unknown",
      parse: parseStatus,
    },
  ],
  quiet: "REPOSITORY@DIGEST, or the digest of an unknown image,",
  notes:
    "An image is unknown if no repository has it, so nothing is known of its\n" +
    "vulnerabilities. The names of nodes, and the images of other registries, need\n" +
    "the permission running:list.",
  examples: ["sampan running list", "sampan running list --status unknown"],
  async run(call) {
    const { project, status } = call.options;
    const query = { project, status, page_size };
    const [first, pages] = await peek(responsesOf(call.server, "GET /running/images", { query }));
    await printRows<ApiRunningImage>(call, itemsOf(pages), {
      plural: `running images${status === undefined ? "" : " with this status"}`,
      ...(first?.reported ? {} : { whenEmpty: noReports }),
      name: ({ repository_name, digest, status }) =>
        status === "unknown" ? digest : `${repository_name}@${digest}`,
      columns: {
        IMAGE: ({ repository_name, name }) => repository_name ?? name,
        TAGS: ({ tags }) => tags?.join(" "),
        SCAN: scanText,
        CONTAINERS: ({ running }) => running?.containers,
        NODES: ({ running }) => nodesText(running),
        DIGEST: ({ digest }) => digest,
      },
    });
  },
});

function scanText({ status, severity, repository_name }: Partial<ApiRunningImage>): string {
  if (status === "unknown") return repository_name ? "unknown (deleted)" : "unknown (not here)";
  if (severity === undefined) return "not scanned";
  return severity === "Unknown" ? "not rated" : severity.toLowerCase();
}

function nodePages(server: ServerClient, name: string): AsyncGenerator<ApiRunningNodes> {
  const query = { page_size };
  return /^sha\d+:/.test(name)
    ? responsesOf(server, "GET /running/images/:digest", { params: { digest: name }, query })
    : responsesOf(server, `GET ${artifactRoute}/running`, {
        params: parseImage(name, server.url),
        query,
      });
}

const nodes = verb({
  name: "nodes",
  words: { "<IMAGE>": "PROJECT/REPOSITORY:TAG, PROJECT/REPOSITORY@DIGEST, or only a digest" },
  description: "List the nodes and containers that run an image.",
  quiet: "the names of the nodes",
  notes: "Without the permission running:list, it prints only the counts.",
  examples: ["sampan running nodes team-a/app:1.0"],
  async run(call, name) {
    const [first, pages] = await peek(nodePages(call.server, name));
    if (first !== undefined && first.items === undefined) {
      call.terminal.err("sampan: the names of nodes need the permission running:list\n");
      return printDone(call, { text: countsText(first), json: first });
    }
    await printRows<ApiRunningNode>(call, itemsOf(pages), {
      plural: "nodes",
      whenEmpty: `no node reports that it runs ${name}`,
      name: (node) => node.name,
      columns: {
        NODE: (node) => node.name,
        SOURCE: ({ source_name }) => source_name,
        CONFIRMED: ({ confirmed_time }) => wholeSeconds(confirmed_time),
        CONTAINERS({ containers = 0, container_names: names = [] }) {
          const more = containers - names.length;
          return [...names, ...(more > 0 ? [`+${more}`] : [])].join(" ");
        },
      },
    });
  },
});

const silent = verb({
  name: "silent",
  description: "List the nodes that have not reported for 15 minutes, or were dropped for that.",
  quiet: "the names of the nodes",
  notes: "It needs the permission running:list.",
  examples: ["sampan running silent"],
  async run(call) {
    const { body } = await call.server.demand("GET /running/silent-nodes", {});
    await printRows<ApiSilentNodes["items"][number]>(call, [body.items], {
      plural: "silent nodes",
      name: (node) => node.name,
      columns: {
        NODE: (node) => node.name,
        SOURCE: ({ source_name }) => source_name,
        STATE: ({ dropped }) => (dropped ? "dropped" : "silent"),
        ID: ({ node }) => node,
      },
    });
    if (body.total > body.items.length)
      call.terminal.err(`sampan: these are the first ${body.items.length} of ${body.total}\n`);
  },
});

export const runningNoun: Noun = {
  name: "running",
  description:
    "Show which images run, and on which nodes. Agents and the Kubernetes reporter report them.",
  verbs: [list, nodes, silent, forgetVerb],
};
