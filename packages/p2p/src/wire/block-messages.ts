// How agents get the lists of blocked images. All messages require the feature `blocks`.
//
// A supernode announces the keys of all entries, and an agent asks for those that it lacks. One more block
// therefore costs each agent one entry, and a long list never fills a link's queue.

import {
  type BlockEntry,
  blockKeyBytes,
  blockListLimits,
  type ListVersion,
} from "@sampan/oci/model";
import { digest, encodedOnce, list, record, text, u48 } from "./fields.ts";
import { type Forms, form } from "./forms.ts";

export interface AnnouncedList extends ListVersion {
  readonly registry: string;
  readonly keys: readonly string[];
}

export type BlockMessage =
  /** A supernode sends it when an agent connects and after each change, unless it has no list. */
  | { readonly type: "block-lists"; readonly lists: readonly AnnouncedList[] }
  | { readonly type: "ask-blocks"; readonly keys: readonly string[] }
  /** The first of the requested entries. It leaves out those that the supernode no longer has. */
  | { readonly type: "blocks"; readonly entries: readonly BlockEntry[] }
  /** The lists that the agent applies, and has on its disk. */
  | { readonly type: "blocks-stored"; readonly lists: readonly ListVersion[] };

const { entriesMax, entryDigestsMax, listsMax, nameBytesMax, prefixesMax } = blockListLimits;
const key = text(blockKeyBytes);
const keys = list(key, entriesMax);
const name = text(nameBytesMax);
const digests = list(digest, entryDigestsMax);
const listVersion = { id: key, version: u48 };
const announced = record<AnnouncedList>({ ...listVersion, registry: name, keys });
const entry = record<BlockEntry>({
  digest,
  prefixes: list(name, prefixesMax),
  manifests: digests,
  blobs: digests,
});

export const blockForms: Forms<BlockMessage> = {
  "block-lists": form(244, { lists: list(encodedOnce(announced), listsMax) }),
  "ask-blocks": form(245, { keys }),
  blocks: form(246, { entries: list(encodedOnce(entry), entriesMax) }),
  "blocks-stored": form(247, { lists: list(record<ListVersion>(listVersion), listsMax) }),
};
