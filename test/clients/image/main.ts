// `npm run clients -- image`: builds the release's image and runs it with podman and compose.
// The containers use their default ports, so the checks run in a network namespace.

import { install } from "../install.ts";
import { buildImage } from "../kubernetes/image.ts";
import { canHaveOwnMachine, isOwnMachine, machineNeeds, runOnOwnMachine } from "../own-machine.ts";
import { ways } from "../registry/ways.ts";
import { runSuite } from "../suite.ts";
import { imageClient } from "./scenario.ts";

process.exitCode = await main();

async function main(): Promise<number> {
  if (process.argv.length > 2) {
    console.error("usage: npm run clients -- image");
    return 2;
  }
  if (!isOwnMachine()) {
    await install([...machineNeeds, ...imageClient.needs]);
    if (!canHaveOwnMachine()) {
      console.error("cannot test the image: this needs root, unshare and ip");
      return 1;
    }
    // The namespace has no way to the package mirrors.
    await buildImage();
    return await runOnOwnMachine();
  }
  const { passed, failed, skipped } = await runSuite({
    clients: [imageClient],
    ways: ways.filter((way) => way.name === "http"),
    require: true,
    short: true,
  });
  console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
  return failed === 0 ? 0 : 1;
}
