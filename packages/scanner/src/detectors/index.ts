// The detectors that the layer reader passes files to.

import { apkDetector } from "./apk.ts";
import { bitnamiComponentsDetector, bitnamiDetector } from "./bitnami.ts";
import { chiselDetector } from "./chisel.ts";
import { composerInstalledDetector, composerLockDetector } from "./composer.ts";
import { condaDetector } from "./conda.ts";
import { debianCopyrightDetector } from "./debian-copyright.ts";
import type { Detector } from "./detector.ts";
import { dpkgDetector, dpkgFileListDetector } from "./dpkg.ts";
import { gemDetector } from "./gems.ts";
import { javaDetector } from "./java/java.ts";
import {
  cargoLockDetector,
  dotnetDepsDetector,
  gemfileLockDetector,
  nugetLockDetector,
} from "./lock-files.ts";
import {
  npmChecksumDetector,
  npmDetector,
  npmReleaseDetector,
  yarnArchiveDetector,
} from "./npm.ts";
import { programDetector } from "./programs/programs.ts";
import { javaRuntimeDetector } from "./programs/runtimes.ts";
import { eggDetector, pythonDetector } from "./python.ts";
import { redHatBuildDetector } from "./red-hat-build.ts";
import { rpmManifestDetector } from "./rpm/manifest.ts";
import { rpmDetector } from "./rpm/rpm.ts";

export const detectors: readonly Detector[] = [
  dpkgDetector,
  dpkgFileListDetector,
  debianCopyrightDetector,
  chiselDetector,
  apkDetector,
  rpmDetector,
  rpmManifestDetector,
  redHatBuildDetector,
  npmDetector,
  npmReleaseDetector,
  npmChecksumDetector,
  yarnArchiveDetector,
  pythonDetector,
  eggDetector,
  gemDetector,
  composerInstalledDetector,
  condaDetector,
  bitnamiDetector,
  bitnamiComponentsDetector,
  javaDetector,
  javaRuntimeDetector,
  cargoLockDetector,
  gemfileLockDetector,
  composerLockDetector,
  nugetLockDetector,
  dotnetDepsDetector,
  // Last, because it wants every large executable file, whatever its name.
  programDetector,
];
