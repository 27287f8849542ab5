import { join } from "node:path";
import { createMvccWorld } from "./testing/mvcc-world.ts";
import { playScripts } from "./testing/play-scripts.ts";

playScripts(join(import.meta.dirname, "../../src/core/testdata"), createMvccWorld);
