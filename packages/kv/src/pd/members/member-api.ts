// PD's HTTP API on any member. The leader handles requests; the other members forward to it.

import { type Clock, errorCode, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { Driver } from "../../proto/driverpb.ts";
import type { RpcConnection } from "../../rpc/client.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import {
  errorResponse,
  type HttpApiRequest,
  type HttpApiResponse,
  okResponse,
} from "../http/http-api.ts";
import type { PdMember } from "./pd-member.ts";

const leaderCheckMs = 250;

/**
 * Handles or forwards a request. `member` is null while the member is starting. With a `clock`, it
 * stops waiting for a connection to a leader that has been replaced.
 */
export async function callMemberApi(
  member: PdMember | null,
  question: HttpApiRequest,
  connect: (url: string) => RpcConnection,
  clock?: Clock,
): Promise<HttpApiResponse> {
  if (member?.isLeading) {
    return await handleMemberApi(member, question).catch((error: unknown) => {
      if (error instanceof CallRefused) return errorResponse(503, errorMessage(error));
      throw error;
    });
  }
  const leader = member?.leader ?? null;
  if (leader === null) {
    const starting = member === null ? "a new cluster needs all of --initial-cluster; " : "";
    const way = `${starting}if most members have lost their data, see sampan kv recover --help`;
    return errorResponse(503, `the placement driver has no leader; ${way}`);
  }
  const connection = connect(leader.url);
  const ender = new AbortController();
  const { signal } = ender;
  const run = (): undefined => {
    if (connection.isConnecting?.() && member?.leader?.name !== leader.name) ender.abort();
  };
  if (clock !== undefined) void runPeriodically(clock, { intervalMs: leaderCheckMs, run }, signal);
  try {
    const { body, cursor, status } = await connection.client(Driver).Page(question, { signal });
    return { status, body: Buffer.from(body).toString(), ...(cursor !== "" && { cursor }) };
  } catch (error) {
    const cause = signal.aborted
      ? "it is no longer the leader; retry the request"
      : errorMessage(error);
    return errorResponse(503, `cannot reach the leader ${leader.name}: ${cause}`);
  } finally {
    ender.abort();
    connection.close();
  }
}

/**
 * Handles a request at the leader. Fails with `CallRefused` on any other member. A failed write becomes
 * a response, because gRPC would hide its cause from a member that has forwarded the request.
 */
export async function handleMemberApi(
  member: PdMember,
  question: HttpApiRequest,
): Promise<HttpApiResponse> {
  const { driver } = await member.driver();
  try {
    return (await handleMemberCommand(member, question)) ?? (await driver.page(question));
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    return errorResponse(503, error.message);
  }
}

/** Handles pd-ctl's `member delete` and `member leader`. Returns null for other requests. */
async function handleMemberCommand(
  member: PdMember,
  { method, path }: HttpApiRequest,
): Promise<HttpApiResponse | null> {
  const [, what, given = ""] = memberCommands.exec(`${method} ${path}`) ?? [];
  if (what === undefined) return null;
  const field = what.endsWith("/id") ? "id" : "name";
  const name = given === "" ? "" : member.members.find((each) => `${each[field]}` === given)?.name;
  if (name === undefined) return errorResponse(404, `member ${given} not found`);
  if (what.startsWith("DELETE")) {
    if (member.leader?.name === name) await member.handOver();
    if (!member.isLeading) return errorResponse(503, "the leader changed; retry the request");
    try {
      await member.remove(name);
    } catch (error) {
      if (errorCode(error) !== "refused") throw error;
      return errorResponse(409, errorMessage(error));
    }
    return okResponse(`removed, pd: ${name}`);
  }
  await member.handOver(name === "" ? null : name);
  return okResponse("The transfer command is submitted.");
}

const memberCommands = new RegExp(
  "^(DELETE /pd/api/v1/members/(?:name|id)|POST /pd/api/v1/leader/(?:resign|transfer))" +
    "(?:/([^/]+))?$",
);
