// What the steps of `npm run release` share.

/** A native program or library that the archive ships. */
export type NativeComponent = {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. */
  readonly license: string;
  readonly purl: string;
};

export type Release = {
  /** The clone. */
  readonly root: string;
  /** The folder that receives the release's files. */
  readonly output: string;
  readonly version: string;
  /** The architecture, as in `process.arch`. */
  readonly arch: string;
  /** The folder `sampan-VERSION-linux-ARCH` that the archive holds. Steps must not change it. */
  readonly staged: string;
  /** The path of the archive, in `output`. */
  readonly archive: string;
  /** The path of the npm package, in `output`. */
  readonly npmPackage: string;
  /** The oldest version of glibc that runs the archive, such as "2.28". */
  readonly glibc: string;
  /** The Debian package's maintainer, as `NAME <ADDRESS>`. */
  readonly maintainer: string;
  readonly components: readonly NativeComponent[];
};

export type Step = (release: Release) => void | Promise<void>;
