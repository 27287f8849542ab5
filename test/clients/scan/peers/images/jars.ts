// The Tomcat distribution, and a Spring Boot jar with many libraries. Most of Tomcat's jars and many of
// the libraries do not state their coordinates, so the ones that Maven resolved are kept with the image.

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { copyFile, mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../../../harness/command.ts";
import { cacheOf, type Folders, type Recipe } from "./recipe.ts";

/** A jar as Maven's repository has it. */
export interface PublishedJar {
  readonly group: string;
  readonly artifact: string;
  readonly version: string;
  readonly sha1: string;
}

const dependencyPlugin = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1";
const publishedFile = "published-jars.json";

const tomcatVersion = "9.0.30";
/** With their dependencies, these are the jars of the distribution, except for its translations. */
const tomcatJars = [
  "catalina",
  "catalina-ant",
  "catalina-ha",
  "dbcp",
  "jasper",
  "jdbc",
  "storeconfig",
  "tribes",
  "websocket",
].map((name) => `org.apache.tomcat:tomcat-${name}:${tomcatVersion}`);

export const tomcat: Recipe = {
  name: "tomcat",
  inputs: tomcatJars,
  toolchains: ["mvn"],
  contains: [`maven org.apache.tomcat:tomcat-catalina ${tomcatVersion}`],
  hasFindings: true,
  async fill(folders) {
    const { root, work } = folders;
    await resolve(tomcatJars, folders);
    const artifact = `-Dartifact=org.apache.tomcat:tomcat:${tomcatVersion}:tar.gz`;
    await maven(work, `${dependencyPlugin}:copy`, artifact, `-DoutputDirectory=${work}`);
    const home = join(root, "usr/local/tomcat");
    await mkdir(home, { recursive: true });
    await run("tar", [
      "--strip-components=1",
      "-C",
      home,
      "-xf",
      join(work, `tomcat-${tomcatVersion}.tar.gz`),
    ]);
  },
};

const springBoot = "2.1.3.RELEASE";
const libraries = [
  ...["web", "data-jpa", "security"].map(
    (name) => `org.springframework.boot:spring-boot-starter-${name}:${springBoot}`,
  ),
  "com.google.protobuf:protobuf-java:3.11.0",
  "io.netty:netty-codec-http:4.1.42.Final",
  "org.apache.hadoop:hadoop-common:2.8.5",
  "org.apache.kafka:kafka-clients:2.3.0",
  "org.apache.logging.log4j:log4j-core:2.14.1",
  "org.apache.pdfbox:pdfbox:2.0.8",
  "org.apache.poi:poi-ooxml:4.0.0",
  "org.apache.shiro:shiro-web:1.4.0",
  "org.apache.thrift:libthrift:0.12.0",
  "org.bouncycastle:bcprov-jdk15on:1.60",
  "org.eclipse.jetty:jetty-webapp:9.4.14.v20181114",
  "org.eclipse.jgit:org.eclipse.jgit:5.1.3.201810200350-r",
  "org.postgresql:postgresql:42.2.5",
  "xerces:xercesImpl:2.11.0",
];

export const fatJar: Recipe = {
  name: "fat-jar",
  inputs: libraries,
  toolchains: ["mvn"],
  hasFindings: true,
  async fill(folders) {
    const { root, work } = folders;
    await resolve(libraries, folders);
    const repackage = "org.springframework.boot:spring-boot-maven-plugin:2.7.18:repackage";
    await maven(work, "org.apache.maven.plugins:maven-jar-plugin:3.3.0:jar", repackage);
    await mkdir(join(root, "app"));
    await copyFile(join(work, "target/app-1.0.0.jar"), join(root, "app/app.jar"));
  },
};

/** Returns an empty list for an image that Maven did not build. */
export async function readPublishedJars(recipe: Recipe): Promise<PublishedJar[]> {
  const file = join(cacheOf(recipe), publishedFile);
  return existsSync(file) ? JSON.parse(await readFile(file, "utf8")) : [];
}

/** Writes a project with these dependencies, and records the jars that they resolve to. */
async function resolve(dependencies: readonly string[], { work, cache }: Folders): Promise<void> {
  await writeFile(join(work, "pom.xml"), projectOf(dependencies));
  const repository = join(work, "repository");
  const options = ["-Dmdep.useRepositoryLayout", `-DoutputDirectory=${repository}`];
  await maven(work, `${dependencyPlugin}:copy-dependencies`, ...options);
  const jars: PublishedJar[] = [];
  for (const path of await readdir(repository, { recursive: true })) {
    const [, group, artifact, version] = /^(.+)\/([^/]+)\/([^/]+)\/[^/]+\.jar$/.exec(path) ?? [];
    if (!group || !artifact || !version) continue;
    const sha1 = createHash("sha1")
      .update(await readFile(join(repository, path)))
      .digest("hex");
    jars.push({ group: group.replaceAll("/", "."), artifact, version, sha1 });
  }
  await writeFile(join(cache, publishedFile), JSON.stringify(jars));
}

function projectOf(dependencies: readonly string[]): string {
  const elementsOf = (coordinates: string) => {
    const [group, artifact, version] = coordinates.split(":");
    return `<groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version>`;
  };
  const listed = dependencies.map((each) => `<dependency>${elementsOf(each)}</dependency>`);
  return `<project>
    <modelVersion>4.0.0</modelVersion>${elementsOf("com.example:app:1.0.0")}
    <dependencies>${listed.join("")}</dependencies>
    <build><plugins><plugin>
      ${elementsOf("org.springframework.boot:spring-boot-maven-plugin:2.7.18")}
      <configuration><mainClass>com.example.Main</mainClass></configuration>
    </plugin></plugins></build>
  </project>`;
}

async function maven(directory: string, ...args: string[]): Promise<void> {
  const environment = {
    MAVEN_OPTS: "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Djansi.noreset=true",
  };
  await run("mvn", ["--batch-mode", "--quiet", ...args], { directory, environment });
}
