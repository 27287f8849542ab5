import { join } from "node:path";
import { playScripts } from "../testing/play-scripts.ts";
import { createRegionWorld } from "./testing/region-world.ts";

playScripts(join(import.meta.dirname, "../../../src/core/region/testdata"), createRegionWorld);
