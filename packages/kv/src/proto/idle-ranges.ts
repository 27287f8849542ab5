// The changes to a store's idle ranges, for PD and for the change feed. See core/safe-ranges.ts.

import { bytes, many, uint64, type Values } from "./field.ts";
import { message } from "./message.ts";

const bounds = { startKey: bytes(1), endKey: bytes(2) };
interface Bounds extends Values<typeof bounds> {}
const Bounds = message<Bounds>("sampan.Bounds", bounds);

const idleRanges = { left: many(1, Bounds), timestamp: uint64(2), joined: many(3, Bounds) };
export interface IdleRanges extends Values<typeof idleRanges> {}
export const IdleRanges = message<IdleRanges>("sampan.IdleRanges", idleRanges);
