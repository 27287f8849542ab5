// Blocks images, lists the blocks and lifts them.

import { errorMessage } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { parseDigest } from "@sampan/oci/model";
import {
  type ApiReply,
  type Context,
  changeBy,
  commitFailed,
  failed,
  pagedReply,
  pageOf,
  pageQuery,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiBlock,
  arrayOf,
  type BlobStore,
  blockRequestSchema,
  blockSchema,
  type CommitFailure,
  ignoreUnreadable,
  isStoreFailure,
  pathParams,
  runTransaction,
} from "../../base/index.ts";
import {
  addBlock,
  type Block,
  type BlockRefusal,
  type CounterRecord,
  findBlockTarget,
  liftBlock,
  listBlocks,
  listRunning,
  reasonOf,
} from "../../content/index.ts";
import { saveBlocks } from "../../recovery/index.ts";

export interface BlockDeps {
  readonly blobs: BlobStore;
  /** Returns a line for each supernode that blocks may not reach. */
  readonly swarmProblems: () => readonly string[];
}

const path = "/api/v2.0/system/blocks";
const saveMsMax = 5_000;
const { page, page_size } = pageQuery;

export const blockRoutes = [
  route({
    operation: "sampanBlockImage",
    method: "POST",
    path,
    access: { system: "block:create" },
    audit: "block",
    // A block changes no content, and an incident does not wait for the end of maintenance.
    evenReadOnly: true,
    schema: { body: blockRequestSchema, reply: blockSchema },
    async handle(context, request, deps: BlockDeps) {
      const reason = reasonOf(request.body.reason);
      if (reason === "") return failed("bad-request", "a block needs a reason");
      const target = await read(context, (reader) => findBlockTarget(reader, request.body.image));
      if (!target.ok) return failed(target.error.code, target.error.message);
      const by = changeBy(context, request);
      const added = await runTransaction(context.store, (transaction) =>
        addBlock(context.env, transaction, { ...target.value, reason }, by),
      );
      if (!added.ok) return refusalOf(added.error);
      const more = await Promise.all([save(context, deps), warnOfOlderRegistries(context)]);
      const warnings = [...target.value.warnings, ...more.flat(), ...deps.swarmProblems()];
      return reply(201, { ...apiBlock(added.value), warnings });
    },
  }),
  route({
    operation: "sampanListBlocks",
    method: "GET",
    path,
    access: { system: "block:list" },
    schema: {
      query: { type: "object", required: ["page", "page_size"], properties: { page, page_size } },
      reply: arrayOf(blockSchema),
    },
    async handle(context, { url, query }) {
      const all = (await read(context, listBlocks)).sort((a, b) => b.createdMs - a.createdMs);
      return pagedReply(url, query, { total: all.length, body: pageOf(all, query).map(apiBlock) });
    },
  }),
  route({
    operation: "sampanUnblockImage",
    method: "DELETE",
    path: `${path}/:digest`,
    access: { system: "block:delete" },
    audit: "block",
    evenReadOnly: true,
    schema: {
      params: pathParams({ digest: { type: "string", maxLength: 255 } }),
      query: { type: "object", properties: { source: { type: "string", maxLength: 512 } } },
      // The blocks that still refuse the digest.
      reply: arrayOf(blockSchema),
    },
    async handle(context, request, deps: BlockDeps) {
      const digest = parseDigest(request.params.digest);
      if (!digest.ok)
        return failed("bad-request", "invalid digest: expected sha256: and 64 digits");
      const id = { digest: digest.value, source: request.query.source ?? "" };
      const by = changeBy(context, request);
      const lifted = await runTransaction(context.store, (transaction) =>
        liftBlock(context.env, transaction, id, by),
      );
      if (!lifted.ok) return refusalOf(lifted.error);
      await save(context, deps);
      return reply(200, lifted.value.map(apiBlock));
    },
  }),
];

function refusalOf(error: BlockRefusal | CommitFailure): ApiReply {
  return "message" in error ? failed(error.code, error.message) : commitFailed(error);
}

/** Returns a warning if the files cannot be written. A loop then retries. */
async function save({ env, store, auth }: Context, { blobs }: BlockDeps): Promise<string[]> {
  // The change applies before the wait for the blob store.
  auth.revalidate();
  const saving = saveBlocks(env, { store, blobs }).then(
    () => "",
    (error: unknown) => {
      if (!isStoreFailure(error)) throw error;
      return errorMessage(error);
    },
  );
  const cause = (await waitAtMost(env, saveMsMax, saving)) ?? "the blob store is slow";
  if (cause === "") return [];
  return [`the block applies, but would not survive a restore of the metadata yet: ${cause}`];
}

async function warnOfOlderRegistries({ env, store }: Context): Promise<string[]> {
  const isOlder = ({ version }: CounterRecord): boolean => version === undefined;
  const older = await listRunning(env, store, isOlder).catch(ignoreUnreadable);
  return older?.length
    ? ["registries of release 0.6.0 run on this store, and serve the image until they are upgraded"]
    : [];
}

function apiBlock(block: Block): ApiBlock {
  const { digest, image, reason, actor, source, scopes = [] } = block;
  const repositories = scopes.flatMap(({ prefix, patterns = ["**"] }) =>
    patterns.map((pattern) => prefix + pattern),
  );
  return {
    digest,
    image,
    reason,
    actor,
    creation_time: new Date(block.createdMs).toISOString(),
    manifests: [...block.manifests],
    ...(source !== "" && { source, repositories: [...new Set(repositories)] }),
  };
}
