// `sampan block`: makes the registry, its replicas and the agents refuse an image.

import type { ApiBlock } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { warn } from "../output.ts";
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
    { flags: "--reason <TEXT>", means: "why; everyone who may pull can read it", required: true },
  ],
  quiet: "the digest",
  examples: ["sampan block add team-a/app:1.0 --reason 'CVE-2026-1234, use 1.1'"],
  async run(call, given) {
    const { body: block } = await call.server.demand("POST /system/blocks", {
      body: { image: imageIn(call, given), reason: call.options.reason },
    });
    const text = `blocked ${nameOf(block)}\nTo undo this, run: sampan block remove ${block.digest}`;
    printDone(call, { text, json: block, name: block.digest });
    for (const warning of block.warnings ?? []) warn(call.terminal, warning);
  },
});

const list = verb({
  name: "list",
  description: "List the blocked images, newest first.",
  quiet: "the digests",
  examples: ["sampan block list"],
  run: (call) =>
    printList(call, "GET /system/blocks", {
      plural: "blocks",
      whenEmpty: "no image is blocked",
      name: ({ digest }) => digest,
      columns: {
        DIGEST: ({ digest }) => digest,
        IMAGE: ({ image, repositories }) => repositories?.join(",") ?? image,
        BY: ({ actor, source }) => source ?? actor,
        TIME: ({ creation_time: time }) => wholeSeconds(time),
        REASON: ({ reason }) => reason,
      },
    }),
});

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
  verbs: [add, list, remove],
};
