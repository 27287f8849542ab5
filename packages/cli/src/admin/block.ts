// `sampan block`: makes the registry, its replicas and the agents refuse an image.

import type { ApiBlock, ApiPendingBlocks } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printable, warn } from "../output.ts";
import { programName } from "../program-name.ts";
import { printList, readAll } from "./client/lists.ts";
import { withoutHost } from "./client/names.ts";
import { printDone } from "./client/results.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Call, type Noun, verb } from "./client/verb.ts";

const imageWord = {
  "<IMAGE>": "a digest, PROJECT/REPOSITORY:TAG or PROJECT/REPOSITORY@DIGEST",
} as const;

const isDigest = (text: string): boolean => /^sha\d+:[0-9a-f]+$/.test(text);

/** A digest is blocked in every repository, so it may come with the name of any registry. */
function imageIn({ server }: Call, text: string): string {
  const [name = "", digest = name] = text.trim().split("@");
  try {
    return isDigest(name) ? name : withoutHost(text, server.url);
  } catch (error) {
    if (error instanceof CommandFailure && isDigest(digest)) return digest;
    throw error;
  }
}

const nameOf = ({ image, digest }: ApiBlock): string => (image ? `${image} (${digest})` : digest);

const add = verb<{ reason: string }>({
  name: "add",
  words: imageWord,
  description:
    "Block an image. The registry, its replicas and all agents refuse its digest and those of its " +
    "platforms, in every repository. The image may be deleted already. No container is stopped.",
  options: [
    { flags: "--reason <TEXT>", means: "why; those who may pull the image see it", required: true },
  ],
  quiet: "the digest",
  examples: ["sampan block add team-a/app:1.0 --reason 'CVE-2026-1234, use 1.1'"],
  async run(call, given) {
    const { body: block } = await call.server.demand("POST /system/blocks", {
      body: { image: imageIn(call, given), reason: call.options.reason },
    });
    const command = `${programName(call.terminal)} block`;
    const text = [
      `blocked ${nameOf(block)}`,
      `to see which nodes have not confirmed it, run: ${command} pending ${block.digest}`,
      `to undo this, run: ${command} remove ${block.digest}`,
    ].join("\n");
    printDone(call, { text, json: block, name: block.digest });
    for (const warning of block.warnings ?? []) warn(call.terminal, warning);
  },
});

const list = verb({
  name: "list",
  description: "List the blocked images, newest first.",
  quiet: "the digests",
  examples: ["sampan block list"],
  async run(call) {
    const { blocks, node_count: nodes } = await readPending(call);
    const counts = new Map(blocks.map(({ digest, pending_count: count }) => [digest, count]));
    await printList(call, "GET /system/blocks", {
      plural: "blocks",
      whenEmpty: "no image is blocked",
      name: ({ digest }) => digest,
      columns: {
        DIGEST: ({ digest }) => digest,
        IMAGE: ({ image, repositories }) => repositories?.join(",") ?? image,
        BY: ({ actor, source }) => source ?? actor,
        TIME: ({ creation_time: time }) => wholeSeconds(time),
        "PENDING NODES": ({ digest = "" }) => `${counts.get(digest) ?? 0} of ${nodes}`,
        REASON: ({ reason }) => reason,
      },
    });
  },
});

const pending = verb({
  name: "pending",
  words: { "[IMAGE]": "the digest, or the name under which the image was blocked" },
  description:
    "List the nodes that have not confirmed a block, such as offline ones. Without an image, it " +
    "lists the first ten for each block.",
  examples: ["sampan block pending team-a/app:1.0"],
  async run(call, given?: string) {
    const digest = given === undefined ? given : await findDigest(call, imageIn(call, given));
    const found = await readPending(call, digest);
    const lines = found.blocks.flatMap((block) => [
      `${block.digest}: ${block.pending_count} of ${found.node_count} nodes are pending`,
      ...block.pending_nodes.map(
        ({ id, name, needs_upgrade: isOld }) =>
          `  ${id}  ${printable(name)}${isOld ? "  (needs an upgrade)" : ""}`,
      ),
    ]);
    const text = lines.join("\n") || `0 of ${found.node_count} nodes are pending`;
    printDone(call, { text, json: found });
  },
});

/** Warns of whatever keeps blocks from the nodes. */
async function readPending(call: Call, digest?: string): Promise<ApiPendingBlocks> {
  const { body } = await call.server.demand("GET /system/p2p/pending-blocks", {
    query: { digest },
  });
  for (const problem of body.problems) warn(call.terminal, problem);
  return body;
}

const remove = verb<{ source?: string }>({
  name: "remove",
  words: { "<IMAGE>": "the digest, or the name under which the image was blocked" },
  description: "Undo a block, also at the replicas and the agents.",
  options: [
    {
      flags: "--source <SOURCE>",
      means:
        "remove the block from this source (BY in the list); it returns if that still sends it",
    },
  ],
  examples: ["sampan block remove team-a/app:1.0"],
  async run(call, given) {
    const digest = await findDigest(call, imageIn(call, given));
    const { body: others } = await call.server.demand("DELETE /system/blocks/:digest", {
      params: { digest },
      query: { source: call.options.source },
    });
    printDone(call, { text: `removed the block of ${digest}`, json: { digest, others } });
    for (const other of others) {
      const from = other.source === undefined ? "" : ` from ${other.source}`;
      warn(call.terminal, `the block of ${nameOf(other)}${from} still refuses it`);
    }
  },
});

/** The tag may have moved since, so a name is looked up among the blocks. */
async function findDigest({ server }: Call, image: string): Promise<string> {
  const digest = image.slice(image.indexOf("@") + 1);
  if (isDigest(digest)) return digest;
  const named = (await readAll(server, "GET /system/blocks", {})).filter(
    (it) => it.image === image,
  );
  const [only, other] = named;
  if (only?.digest !== undefined && other === undefined) return only.digest;
  const count = named.length === 0 ? "no block has" : `${named.length} blocks have`;
  throw new CommandFailure(`${count} the name ${image}; pass a digest from sampan block list`);
}

export const blockNoun: Noun = {
  name: "block",
  description: "Block images everywhere, and undo that.",
  verbs: [add, list, pending, remove],
};
