// What every check of a release receives.

export interface ReleaseUnderTest {
  /** The folder that `npm run release` wrote. */
  readonly files: string;
  readonly archive: string;
  /** The archive's contents. Checks must not change them. */
  readonly unpacked: string;
  /** A temporary folder. */
  readonly folder: string;
}
