// Seeded damage to protobuf messages. SAMPAN_SOAK=1 runs a hundred times the rounds, and
// SAMPAN_FUZZ_SEED=N only the round that a failure names.

import { createSimulatedRandom } from "@sampan/env/simulated";

export type Random = ReturnType<typeof createSimulatedRandom>;

const soakFactor = 100;

/** Runs the rounds, each with its own seed. A round fails by throwing. */
export async function fuzz(
  rounds: number,
  round: (random: Random) => void | Promise<void>,
): Promise<void> {
  const only = process.env["SAMPAN_FUZZ_SEED"];
  const count = process.env["SAMPAN_SOAK"] === "1" ? rounds * soakFactor : rounds;
  for (const seed of only ? [Number(only)] : Array(count).keys()) {
    try {
      await round(createSimulatedRandom(seed, "fuzz"));
    } catch (error) {
      throw new Error(`the round with SAMPAN_FUZZ_SEED=${seed} failed`, { cause: error });
    }
  }
}

export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random.int(items.length)] as Item;
}

/** Replaces a few bytes, and sometimes cuts or repeats a part. */
export function damageBytes(random: Random, bytes: Uint8Array): Buffer {
  const at = random.int(bytes.length + 1);
  const head = bytes.subarray(0, at);
  const tails = [bytes.subarray(0, 0), bytes.subarray(random.int(at + 1))];
  const copy = Buffer.concat(random.int(4) === 0 ? [head, pick(random, tails)] : [bytes]);
  for (let left = 1 + random.int(3); left > 0 && copy.length > 0; left -= 1) {
    copy[random.int(copy.length)] = pick(random, [
      0,
      1,
      0x7f,
      0x80,
      0xff,
      random.int(21),
      random.int(256),
    ]);
  }
  return copy;
}

/**
 * Returns a decoded message with one field changed. Unlike damaged bytes, it still decodes, and so
 * reaches the code behind the decoder.
 */
function damageField<Value>(random: Random, message: Value): Value {
  const copy = structuredClone(message);
  const places: (readonly [Record<string, unknown>, string])[] = [];
  const visit = (parent: unknown): void => {
    if (typeof parent !== "object" || parent === null || parent instanceof Uint8Array) return;
    for (const [name, child] of Object.entries(parent)) {
      // A oneof's `type` and `value` are not fields.
      const isChoice = typeof Object(parent).type === "string";
      if (child !== null && !isChoice) places.push([parent as Record<string, unknown>, name]);
      visit(child);
    }
  };
  visit(copy);
  if (places.length === 0) return copy;
  const [parent, name] = pick(random, places);
  const changed = damageValue(random, parent[name]);
  if (changed === null && Array.isArray(parent)) parent.splice(Number(name), 1);
  else parent[name] = changed;
  return copy;
}

function damageValue(random: Random, value: unknown): unknown {
  const small = random.int(300) - 9;
  if (typeof value === "boolean") return !value;
  if (typeof value === "string")
    return pick(random, ["", "binary", "gbk", "é\0", value.repeat(99)]);
  if (typeof value === "number") {
    return pick(random, [0, small, value + random.int(21) - 10, random.int(7_000), 2 ** 31 - 1]);
  }
  if (typeof value === "bigint") {
    return pick(random, [0n, 1n, -1n, BigInt(small), 2n ** 31n, 2n ** 53n, 2n ** 63n - 1n]);
  }
  if (value instanceof Uint8Array)
    return random.int(5) === 0 ? random.bytes(random.int(12)) : damageBytes(random, value);
  if (Array.isArray(value)) return pick(random, [[], [...value, ...value], value.toReversed()]);
  return null;
}

/** Damages an encoded message in either way. */
export function damage<Value>(
  random: Random,
  type: {
    decode(bytes: Uint8Array): { ok: true; value: Value } | { ok: false };
    encode(value: never): Buffer;
  },
  bytes: Uint8Array,
): Buffer {
  const decoded = type.decode(bytes);
  if (!decoded.ok || random.int(4) === 0) return damageBytes(random, bytes);
  let { value } = decoded;
  for (let left = 1 + random.int(3); left > 0; left -= 1) value = damageField(random, value);
  return type.encode(value as never);
}
