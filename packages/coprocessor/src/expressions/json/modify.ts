// Changing and merging JSON documents. Each function returns a new document.

import { SqlError } from "../../context.ts";
import {
  childrenOf,
  deeper,
  isJsonNull,
  jsonArray,
  jsonNull,
  jsonObject,
  jsonTypes,
  membersOf,
} from "../../types/json.ts";
import type { Json } from "../../types/value.ts";
import { type JsonPath, requireSingle, select } from "./path.ts";

/** True if `part`, which was selected from the same document, is `value` or lies within it. */
function holds({ bytes }: Json, part: Json): boolean {
  const offset = part.bytes.byteOffset - bytes.byteOffset;
  return offset >= 0 && offset < bytes.length;
}

/** Puts `replacement` in the place of `part`, which was selected from `value`. */
function swap(value: Json, part: Json, replacement: Json, depth = 0): Json {
  if (!holds(value, part)) return value;
  if (value.bytes.byteOffset === part.bytes.byteOffset) return replacement;
  const inChild = (child: Json): Json => swap(child, part, replacement, deeper(depth));
  if (value.typeCode === jsonTypes.array) return jsonArray(childrenOf(value).map(inChild));
  if (value.typeCode !== jsonTypes.object) return value;
  return jsonObject(membersOf(value).map(([key, child]) => [key, inChild(child)]));
}

/** The elements of an array. Any other value counts as an array of itself. */
export function elementsOf(value: Json): Json[] {
  return value.typeCode === jsonTypes.array ? childrenOf(value) : [value];
}

export type Change = (document: Json, path: JsonPath, value: Json) => Json;

export function replace(document: Json, path: JsonPath, value: Json): Json {
  const [old] = select(document, requireSingle(path));
  return old === undefined ? document : swap(document, old, value);
}

export function insert(document: Json, path: JsonPath, value: Json): Json {
  const leg = requireSingle(path).at(-1);
  const [parent] = select(document, path.slice(0, -1));
  if (leg === undefined || parent === undefined || select(document, path).length > 0)
    return document;
  if (leg.kind !== "member")
    return swap(document, parent, jsonArray([...elementsOf(parent), value]));
  if (parent.typeCode !== jsonTypes.object) return document;
  return swap(document, parent, jsonObject([...membersOf(parent), [leg.key, value]]));
}

export function set(document: Json, path: JsonPath, value: Json): Json {
  return (select(document, path).length > 0 ? replace : insert)(document, path, value);
}

/** Unlike MySQL, TiDB appends the elements of an array and not the array. */
export function append(document: Json, path: JsonPath, value: Json): Json {
  const [old] = select(document, requireSingle(path));
  if (old === undefined) return document;
  return swap(document, old, jsonArray([...elementsOf(old), ...elementsOf(value)]));
}

export function remove(document: Json, path: JsonPath): Json {
  const leg = requireSingle(path).at(-1);
  if (leg === undefined)
    throw new SqlError(3153, "The path expression '$' is not allowed in this context.");
  const [old] = select(document, path);
  const [parent] = select(document, path.slice(0, -1));
  if (old === undefined || parent === undefined) return document;
  if (leg.kind === "member") {
    return swap(document, parent, jsonObject(membersOf(parent).filter(([key]) => key !== leg.key)));
  }
  if (parent.typeCode !== jsonTypes.array) return document;
  return swap(
    document,
    parent,
    jsonArray(childrenOf(parent).filter((child) => !holds(child, old))),
  );
}

/** JSON_MERGE: neighbouring objects become one, and whatever remains is joined in an array. */
export function mergePreserving(documents: readonly Json[], depth = 0): Json {
  const parts: Json[] = [];
  for (const document of documents) {
    const last = parts.at(-1);
    if (last?.typeCode !== jsonTypes.object || document.typeCode !== jsonTypes.object) {
      parts.push(document);
      continue;
    }
    const members = new Map(membersOf(last));
    for (const [key, value] of membersOf(document)) {
      const old = members.get(key);
      members.set(key, old === undefined ? value : mergePreserving([old, value], deeper(depth)));
    }
    parts[parts.length - 1] = jsonObject(members);
  }
  const [first] = parts;
  return first !== undefined && parts.length === 1 ? first : jsonArray(parts.flatMap(elementsOf));
}

/** RFC 7396. */
export function mergePatch(target: Json, patch: Json, depth = 0): Json {
  if (patch.typeCode !== jsonTypes.object) return patch;
  const members = new Map(target.typeCode === jsonTypes.object ? membersOf(target) : []);
  for (const [key, value] of membersOf(patch)) {
    if (isJsonNull(value)) members.delete(key);
    else members.set(key, mergePatch(members.get(key) ?? jsonNull, value, deeper(depth)));
  }
  return jsonObject(members);
}
