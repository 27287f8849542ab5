// The flags and help of `sampan get`, which is also the `dfget` program. The flags have the names
// and meanings of Dragonfly's dfget.

import { type Command, Option } from "commander";
import { escapingTerminal } from "../output.ts";
import { createRoot, exitCodeOf } from "../root-command.ts";
import type { Terminal } from "../terminal.ts";
import type { GetFlags } from "./request.ts";
import { acceptUnusedFlags } from "./unused-flags.ts";

export function addGet(program: Command, terminal: Terminal): void {
  const get = program.command("get").summary("download a file through the swarm (also: dfget)");
  defineGet(get, terminal, "sampan get");
}

/** `name` is the command as the user types it. */
function defineGet(command: Command, terminal: Terminal, name: string): Command {
  const append = (text: string, before: readonly string[] = []) => [...before, text];
  acceptUnusedFlags(command, terminal);
  return (
    command
      .description(
        "Download files from HTTP(S), FTP(S), S3, Hugging Face or an OCI registry. " +
          "The download goes through " +
          "this node's agent if there is one, else through a temporary peer if --supernode is " +
          "given, else directly to the source. Run the same command again to resume it.",
      )
      .argument("[URL]", "the file, or a directory if it ends with a slash")
      .option("-O, --output <PATH>", "where to save it (default: its name in the URL)")
      .option("--overwrite", "replace the output if it exists")
      .option("--digest <DIGEST>", "verify the file: sha256:HEX, or sha512, sha1, md5 or crc32")
      .option("-H, --header <HEADER>", "send 'Name: value' to the source; repeatable", append)
      .option(
        "--filtered-query-param <NAME>",
        "a query parameter that does not change the content, such as a signature; repeatable",
        append,
      )
      .option("--timeout <DURATION>", "time limit for each file, or 0 for none (default: 2h)")
      .option("--rate-limit <SIZE>", "maximum bytes per second, such as 20MiB")
      .option("--connections <N>", "connections per file directly to the source (default: 4)")
      .option("--no-progress", "do not show a progress bar")
      .option("--console", "print the log, which is mostly that of a temporary peer")
      .option("-l, --log-level <LEVEL>", "for --console: debug, info (default), warn or error")
      .optionsGroup("Directories:")
      .option("-r, --recursive", "download all files under the URL")
      .option(
        "-I, --include-files <PATTERN>",
        "only these, such as '*.json' or sub/; repeatable",
        append,
      )
      .option(
        "--max-files <N>",
        "refuse a directory with more files (default: 100; 10000 for hf:// and oci://)",
      )
      .option("--max-concurrent-requests <N>", "files to download at once (default: 5)")
      .optionsGroup("Swarm:")
      .option("--agent <ADDRESS>", "HOST:PORT of the agent, or off (default: 127.0.0.1:4001)")
      .option("--supernode <ADDRESS>", "HOST:PORT to join if there is no agent; repeatable", append)
      .option("--token <TOKEN>", "join token for --supernode [SAMPAN_JOIN_TOKEN]")
      .option("--join-token-file <FILE>", "file with the join token [SAMPAN_JOIN_TOKEN_FILE]")
      .option("--disable-back-to-source", "fail if the swarm cannot supply the file")
      .option("--force-hard-link", "make the output a read-only link to the agent's cache, or fail")
      .option("--transfer-from-dfdaemon", "read the agent's socket instead of its cache")
      .option("--tag <TEXT>", "share only with downloads that have this tag")
      .option("--application <NAME>", "share only with downloads of this application")
      .optionsGroup("S3:")
      .option("--storage-endpoint <URL>", "endpoint of an S3-compatible service")
      .option("--storage-region <REGION>", "region of the bucket")
      .option("--storage-access-key-id <ID>", "access key ID")
      .option("--storage-access-key-secret <SECRET>", "secret access key")
      .option("--storage-session-token <TOKEN>", "session token of temporary credentials")
      .option("--storage-security-token <TOKEN>", "the same as --storage-session-token")
      .option(
        "--storage-insecure-skip-verify <BOOLEAN>",
        "accept any certificate; agents still verify",
      )
      .optionsGroup("Hugging Face (hf://OWNER/MODEL[@REVISION][/PATH]):")
      .option("--hf-revision <REVISION>", "branch, tag or commit (default: main)")
      .option("--hf-token <TOKEN>", "token for a private or gated repository [HF_TOKEN]")
      .option("--hf-base-url <URL>", "URL of the Hub or a mirror [HF_ENDPOINT]")
      .optionsGroup("Artifacts and models (oci://REGISTRY/REPOSITORY[:TAG|@DIGEST]):")
      .option("--plain-http", "use HTTP without TLS if there is no agent")
      .option("--ca-file <FILE>", "PEM file of CAs to trust if there is no agent")
      .optionsGroup("Options:")
      // The first version of Dragonfly spells the URL and the output like this.
      .addOption(new Option("-u, --url <URL>").hideHelp())
      .addOption(new Option("-o <PATH>").hideHelp().conflicts("output"))
      .addHelpText("after", examples(name))
      .action(async (url: string | undefined, flags: GetFlags) => {
        const { runGet } = await import("./run.ts");
        await runGet(terminal, url, flags);
      })
  );
}

function examples(name: string): string {
  return `
Most flags can also be set in the environment: --storage-region is
DFGET_STORAGE_REGION. See \`sampan docs dfget\`.

Examples:
  ${name} https://example.com/model.bin -O model.bin --digest sha256:…
  ${name} s3://models/v3/ -O models --recursive
  ${name} oci://registry.example.com/models/llm:8b -O llm
  ${name} ftp://example.com/a.iso --supernode s1:8002 --token join_…`;
}

/** Runs the `dfget` program, which is `sampan get` under its own name. */
export async function dfgetMain(argv: readonly string[], unescaped: Terminal): Promise<number> {
  const terminal = escapingTerminal(unescaped);
  try {
    const program = defineGet(createRoot("dfget", terminal), terminal, "dfget");
    await program.parseAsync([...argv], { from: "user" });
    return 0;
  } catch (error) {
    return exitCodeOf(error, terminal, "dfget");
  }
}
