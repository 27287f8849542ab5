// Why only a peer, or only Sampan, reports something. Any other difference fails the suite.

import type { Rule, Rules } from "./compare.ts";
import type { PublishedJar } from "./images/jars.ts";
import { type Found, keyOf, type Listed } from "./listing.ts";

/** What is known about one image. */
export interface Evidence {
  readonly sampan: readonly Listed[];
  readonly syft: readonly Listed[];
  readonly trivy: readonly Listed[];
  readonly osvScanner: readonly Found[];
  readonly jars: readonly PublishedJar[];
  /** The keys of the packages that the recipe is known to install. */
  readonly contains: readonly string[];
}

/** Syft's name and the project's own, for the jars that the index of checksums lacks. */
const tomcatNames = new Map([
  ["org.apache.catalina.startup.Bootstrap:bootstrap", "org.apache.tomcat:tomcat-bootstrap"],
  ["org.apache.tomcat-ssi:catalina-ssi", "org.apache.tomcat:tomcat-ssi"],
  ["org.eclipse.jdt.core.compiler.batch:ecj", "org.eclipse.jdt:ecj"],
]);

const packagesOfPeers: readonly Rule<Listed, Evidence>[] = [
  {
    reason: "Syft guesses a jar's name, and Maven resolved that file under another",
    applies: (entry, { trivy, jars }) =>
      entry.type === "maven" &&
      !isPublished(entry, jars) &&
      trivy.some((other) => other.path === entry.path && isPublished(other, jars)),
  },
  {
    reason: "Syft takes the group of one of Tomcat's jars from a class or a bundle name",
    applies: ({ name, version }, { sampan }) => {
      const trueName = tomcatNames.get(name);
      return sampan.some((each) => each.name === trueName && each.version === version);
    },
  },
  {
    reason: "the sample application in Tomcat's documentation, which has no version",
    applies: ({ version, path }) => version === "" && path.endsWith("/appdev/sample/sample.war"),
  },
  {
    reason: "Syft invents coordinates for a jar of a Debian package that Sampan lists",
    applies: ({ type, path }, { sampan }) => {
      const library = /^usr\/share\/.*\/(atinject-jsr330-api|error-prone|jsr305)[^/]*\.jar$/.exec(
        path,
      )?.[1];
      return type === "maven" && sampan.some(({ name }) => name === `lib${library}-java`);
    },
  },
  {
    reason: "the source of an editor extension inside a gem",
    applies: ({ type, path }) =>
      type === "npm" && /\/gems\/typeprof-[\d.]+\/vscode\/package\.json$/.test(path),
  },
  {
    reason: "a program that Sampan lists as the conda package that installed it",
    applies: (entry, { sampan }) =>
      entry.type === "generic" &&
      entry.path.startsWith("opt/conda/bin/") &&
      isListed({ ...entry, type: "conda" }, sampan),
  },
  {
    reason: "test data of setuptools",
    applies: ({ name, path }) =>
      name === "my-test-package" && path.includes("/pkg_resources/tests/data/"),
  },
  {
    reason: "Syft's name for the JDK, or for the JDK's own jrt-fs.jar, which Sampan lists as java",
    applies: ({ name, version }, { sampan }) =>
      ["oracle/openjdk", "jrt-fs:jrt-fs"].includes(name) &&
      isListed(
        { type: "generic", name: "java", version: version.replace(/[-+].*/, ""), path: "" },
        sampan,
      ),
  },
  {
    reason: "the image's own application, whose name means nothing in a package registry",
    applies: ({ name, path }) =>
      name === "app" && ["app/package.json", "usr/local/bin/app"].includes(path),
  },
  {
    reason: "a Windows helper inside a package that Sampan lists, which is no package of its own",
    applies: ({ type, path }, { sampan }) => {
      const parent =
        /\/(?:site-packages|dist-packages)\/(pip|setuptools)\/|\/node_modules\/(term-size)\//.exec(
          path,
        );
      const name = parent?.[1] ?? parent?.[2];
      return (
        type === "binary" && path.endsWith(".exe") && sampan.some((each) => each.name === name)
      );
    },
  },
  {
    reason: "the package.json of an example, a tool or documentation inside a package",
    applies: ({ type, path }) =>
      type === "npm" &&
      /\/node_modules\/(?:npm\/docs|node-forge\/flash|promzard\/example\/npm-init)\/package\.json$/.test(
        path,
      ),
  },
  {
    reason: "Syft appends Ruby's patch level, and Sampan lists the same version without it",
    applies: (entry, { sampan }) =>
      entry.type === "generic" &&
      entry.name === "ruby" &&
      isListed({ ...entry, version: entry.version.replace(/p\d+$/, "") }, sampan),
  },
];

const findingsOfPeers: readonly Rule<Found, Evidence>[] = [
  {
    reason: "a library that dpkg installed, which Sampan lists and judges by Debian's advisories",
    applies: (entry, { sampan }) =>
      /^usr\/(?:lib\/python3\/dist-packages|share\/java)\//.test(entry.path) &&
      isListed(entry, sampan),
  },
  {
    reason: "a wheel that Python carries for ensurepip, which is not installed",
    applies: ({ path }) => /\/ensurepip\/_bundled\/[^/]+\.whl$/.test(path),
  },
  {
    reason: "osv-scanner does not read a Go program's -X version, and takes it for the oldest",
    // The findings of the real version are compared too, because osv-scanner gets Trivy's list.
    applies: ({ name, version }, { trivy }) =>
      version === "(devel)" &&
      trivy.some((each) => each.name === name && /^v\d/.test(each.version)),
  },
];

const packagesOfSampan: readonly Rule<Listed, Evidence>[] = [
  {
    reason:
      "a runtime or a jar that dpkg installed, for which the peers list only its Debian package",
    applies: ({ type, owner }, { trivy }) =>
      ["generic", "maven"].includes(type) &&
      trivy.some((each) => each.type === "deb" && each.name === owner),
  },
  {
    reason: "the image's recipe installs it",
    applies: (entry, { contains }) => contains.includes(keyOf(entry)),
  },
  {
    reason: "Maven resolved a jar with these coordinates for the image",
    applies: (entry, { jars }) => entry.type === "maven" && isPublished(entry, jars),
  },
  {
    reason: "one of Tomcat's jars, which Syft lists under a class or a bundle name",
    applies: ({ name, version }, { syft }) =>
      syft.some((each) => tomcatNames.get(each.name) === name && each.version === version),
  },
];

/** The advisories that list 9.0.30 of org.apache.tomcat:tomcat, and none of the image's jars. */
const tomcatAdvisories = [
  "CVE-2019-17569",
  "CVE-2020-1935",
  "CVE-2023-41080",
  "CVE-2023-42795",
  "CVE-2023-45648",
];

const findingsOfSampan: readonly Rule<Found, Evidence>[] = [
  {
    reason:
      "osv-scanner compares a version whose epoch the source package lacks with the source's fix",
    applies: ({ type, version, ids }, { osvScanner }) =>
      type === "deb" &&
      osvScanner.some(
        (each) =>
          each.version === /^\d+:(.+)/.exec(version)?.[1] &&
          each.ids.some((id) => ids.includes(id)),
      ),
  },
  {
    reason: "an advisory for the whole Tomcat distribution, which Sampan reports on catalina.jar",
    applies: (entry) =>
      keyOf(entry) === "maven org.apache.tomcat:tomcat-catalina 9.0.30" &&
      entry.ids.some((id) => tomcatAdvisories.includes(id)),
  },
];

export const packageRules: Rules<Listed, Evidence> = {
  onlyPeers: packagesOfPeers,
  onlySampan: packagesOfSampan,
};

export const findingRules: Rules<Found, Evidence> = {
  onlyPeers: findingsOfPeers,
  onlySampan: findingsOfSampan,
};

function isPublished({ name, version }: Listed, jars: readonly PublishedJar[]): boolean {
  return jars.some((jar) => `${jar.group}:${jar.artifact}` === name && jar.version === version);
}

function isListed(entry: Listed, list: readonly Listed[]): boolean {
  return list.some((other) => keyOf(other) === keyOf(entry));
}
