// Reads the build information that Red Hat puts into its images. It names the product and the rpm
// repositories ("content sets") of the build, while os-release names only RHEL.

import type { Detector } from "./detector.ts";
import { MiB, readJsonObject } from "./parsing.ts";

const buildFile =
  /^(?:root|usr\/share)\/buildinfo\/(?:labels|content-sets|content_manifests\/[^/]+)\.json$/;
const contentSetsMax = 200;
/** A longer name is cut. */
const nameCharsMax = 128;

export const redHatBuildDetector: Detector = {
  name: "build information",
  maxBytes: 16 * MiB,
  required: false,
  wants: ({ path }) => buildFile.test(path),
  async parse(file, content, notes) {
    const { cpe, content_sets: listed } = readJsonObject(file, content);
    const names = [...new Set(namesIn(listed))];
    if (names.length > contentSetsMax) {
      notes.warn(`/${file.path} lists more than ${contentSetsMax} content sets`);
    }
    notes.setBuild({ cpes: namesIn(cpe), contentSets: names.slice(0, contentSetsMax) });
    return [];
  },
};

/** Some builds leave the quotes of a Dockerfile's label in its value. */
function namesIn(value: unknown): string[] {
  return [value]
    .flat()
    .filter((name) => typeof name === "string")
    .map((name) => name.slice(0, nameCharsMax).replaceAll('"', "").toLowerCase())
    .filter((name) => name !== "");
}
