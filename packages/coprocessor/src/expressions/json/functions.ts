// The JSON functions that TiDB pushes down.

import { SqlError } from "../../context.ts";
import { evalTypeOf } from "../../types/field-type.ts";
import {
  checkJsonDepth,
  childCount,
  childrenOf,
  compareJson,
  deeper,
  isJsonContainer,
  jsonArray,
  jsonNull,
  jsonObject,
  jsonTypeName,
  jsonTypes,
  memberOf,
  membersOf,
} from "../../types/json.ts";
import { invalidJsonText, isQuoted, isValidJson, unquote } from "../../types/json-text.ts";
import type { Json, Row } from "../../types/value.ts";
import { binary, unary } from "../build.ts";
import { type Call, type FunctionTable, returning, type SqlFunction } from "../call.ts";
import type { Evaluate, Expression } from "../expression.ts";
import { rememberLast } from "../string/arguments.ts";
import { mapValue } from "../typed.ts";
import {
  append,
  type Change,
  elementsOf,
  insert,
  mergePatch,
  mergePreserving,
  remove,
  replace,
  set,
} from "./modify.ts";
import { type JsonPath, parsePath, requireSingle, select, selectsMany } from "./path.ts";

function pathArgument(argument: Expression): Evaluate<JsonPath> {
  return mapValue(argument.as("string"), rememberLast(parsePath));
}

/** SQL's NULL becomes JSON's. */
function valueArgument(argument: Expression): (row: Row) => Json {
  const evaluate = argument.as("json");
  return (row) => evaluate(row) ?? jsonNull;
}

/** Is NULL as soon as one of the arguments is. */
function allOf<Result>(evaluators: readonly Evaluate<Result>[]): Evaluate<Result[]> {
  return (row) => {
    const results: Result[] = [];
    for (const evaluate of evaluators) {
      const result = evaluate(row);
      if (result === null) return null;
      results.push(result);
    }
    return results;
  };
}

/** Builds something from each two arguments, starting with argument `first`. */
function pairsOf<Pair>(
  call: Call,
  first: number,
  build: (key: Expression, value: Expression) => Pair,
): Pair[] {
  const pairs: Pair[] = [];
  for (let index = first; index < call.args.length; index += 2) {
    pairs.push(build(call.arg(index), call.arg(index + 1)));
  }
  return pairs;
}

/** Returns a function that narrows a document to the path in an optional argument. */
function optionalPath(argument: Expression | undefined): (document: Json, row: Row) => Json | null {
  if (argument === undefined) return (document) => document;
  const pathOf = pathArgument(argument);
  return (document, row) => {
    const path = pathOf(row);
    return path && (select(document, requireSingle(path))[0] ?? null);
  };
}

/** A function of a document and any number of paths. */
function withPaths(
  apply: (document: Json, paths: readonly JsonPath[]) => Json | null,
): SqlFunction {
  return returning("json", (call) => {
    const documentOf = call.arg(0).as("json");
    const pathsOf = allOf(call.args.slice(1).map(pathArgument));
    return (row) => {
      const document = documentOf(row);
      const paths = document && pathsOf(row);
      return document && paths && apply(document, paths);
    };
  });
}

/** A function of a document and pairs of a path and a value. */
function changing(change: Change): SqlFunction {
  return returning("json", (call) => {
    const documentOf = call.arg(0).as("json");
    const pathsOf = allOf(pairsOf(call, 1, pathArgument));
    const values = pairsOf(call, 1, (_, value) => valueArgument(value));
    return (row) => {
      const document = documentOf(row);
      const paths = document && pathsOf(row);
      if (document === null || paths === null) return null;
      const apply = (result: Json, path: JsonPath, index: number): Json =>
        change(result, path, values[index]?.(row) ?? jsonNull);
      return checkJsonDepth(paths.reduce(apply, document));
    };
  });
}

function contains(value: Json, candidate: Json, depth: number): boolean {
  if (value.typeCode === jsonTypes.array) {
    if (candidate.typeCode === jsonTypes.array) {
      return childrenOf(candidate).every((element) => contains(value, element, deeper(depth)));
    }
    return childrenOf(value).some((element) => contains(element, candidate, deeper(depth)));
  }
  if (value.typeCode !== jsonTypes.object) return compareJson(value, candidate) === 0;
  if (candidate.typeCode !== jsonTypes.object) return false;
  return membersOf(candidate).every(([key, wanted]) => {
    const member = memberOf(value, key);
    return member !== undefined && contains(member, wanted, deeper(depth));
  });
}

export const jsonFunctions: FunctionTable = {
  JsonTypeSig: unary("json", "string", () => jsonTypeName),
  JsonValidJsonSig: unary("json", "int", () => () => 1),
  JsonValidStringSig: unary("string", "int", () => (text) => Number(isValidJson(text))),
  JsonValidOthersSig: returning("int", (call) =>
    mapValue(call.arg(0).as(evalTypeOf(call.arg(0).type)), () => 0),
  ),
  JsonUnquoteSig: unary("string", "string", () => (text) => {
    if (!isQuoted(text)) return text;
    if (!isValidJson(text)) throw invalidJsonText();
    return unquote(text);
  }),

  JsonExtractSig: withPaths((document, paths) => {
    const found = paths.flatMap((path) => select(document, path));
    const [first] = found;
    if (first === undefined) return null;
    return found.length > 1 || paths.length > 1 || paths.some(selectsMany)
      ? jsonArray(found)
      : first;
  }),

  JsonLengthSig: returning("int", (call) => {
    const documentOf = call.arg(0).as("json");
    const narrow = optionalPath(call.args[1]);
    return (row) => {
      const document = documentOf(row);
      const value = document && narrow(document, row);
      return value && (isJsonContainer(value) ? childCount(value) : 1);
    };
  }),

  JsonContainsSig: returning("int", (call) => {
    const documentOf = call.arg(0).as("json");
    const candidateOf = call.arg(1).as("json");
    const narrow = optionalPath(call.args[2]);
    return (row) => {
      const document = documentOf(row);
      const candidate = candidateOf(row);
      if (document === null || candidate === null) return null;
      const value = narrow(document, row);
      return value && Number(contains(value, candidate, 0));
    };
  }),

  JsonMemberOfSig: binary(
    "json",
    "int",
    () => (wanted, array) =>
      Number(elementsOf(array).some((element) => compareJson(element, wanted) === 0)),
  ),

  JsonArraySig: returning("json", ({ args }) => {
    const elements = args.map(valueArgument);
    return (row) => checkJsonDepth(jsonArray(elements.map((elementOf) => elementOf(row))));
  }),

  JsonObjectSig: returning("json", (call) => {
    const members = pairsOf(call, 0, (name, value) => {
      const keyOf = name.as("string");
      const contentOf = valueArgument(value);
      return (row: Row) => {
        const key = keyOf(row);
        if (key === null)
          throw new SqlError(3158, "JSON documents may not contain NULL member names.");
        return [key, contentOf(row)] as const;
      };
    });
    return (row) => checkJsonDepth(jsonObject(members.map((member) => member(row))));
  }),

  JsonSetSig: changing(set),
  JsonInsertSig: changing(insert),
  JsonReplaceSig: changing(replace),
  JsonArrayAppendSig: changing(append),
  JsonRemoveSig: withPaths((document, paths) => paths.reduce(remove, document)),

  JsonMergeSig: returning("json", ({ args, context }) =>
    mapValue(allOf(args.map((argument) => argument.as("json"))), (documents) => {
      context.warn(1681, "JSON_MERGE is deprecated and will be removed in a future release.");
      return mergePreserving(documents);
    }),
  ),

  JsonMergePatchSig: returning("json", (call) => {
    const firstOf = call.arg(0).as("json");
    const patches = call.args.slice(1).map((argument) => argument.as("json"));
    return (row) => {
      let result = firstOf(row);
      for (const patchOf of patches) {
        const patch = patchOf(row);
        // A patch that is not an object replaces whatever came before it, even NULL.
        result = patch?.typeCode === jsonTypes.object ? result && mergePatch(result, patch) : patch;
      }
      return result;
    };
  }),
};
