// CoprocessorStream, which TiKV's Java client and TiSpark can use. Each message is a page that the
// Coprocessor command reads at the same timestamp, so a slow client holds no snapshot or thread.

import { unknownErrorCode } from "@sampan/coprocessor";
import { assert } from "@sampan/env";
import type { Draft } from "../../proto/codec.ts";
import {
  type KeyRange,
  type Request,
  RequestType,
  type Response,
} from "../../proto/coprocessor.ts";
import { DAGRequest, SelectResponse } from "../../proto/tipb.ts";
import type { Call } from "../../rpc/handlers.ts";
import type { Command } from "../commands.ts";
import { whyUndecodable } from "./operations.ts";

const pageRowsDefault = 32_768n;

/** Yields at least one message, because the Java client takes an empty stream for the table's end. */
export async function* streamPages(
  run: Command<"coprocessor">,
  request: Request,
  call: Call,
): AsyncIterable<Draft<Response>> {
  const decoded = request.tp === RequestType.dag ? DAGRequest.decode(request.data) : null;
  if (decoded === null || !decoded.ok) {
    const otherError =
      decoded === null
        ? `a coprocessor request of type ${request.tp} cannot be streamed`
        : whyUndecodable(decoded.error);
    yield failure({ otherError }, otherError);
    return;
  }
  const { executors, startTsFallback } = decoded.value;
  const isDescending = (executors[0]?.tblScan ?? executors[0]?.idxScan)?.desc ?? false;
  // A limit would start counting again on each page.
  const hasLimit = executors.some(({ limit }) => limit !== null);
  const query = {
    ...request,
    // A stream's messages cannot name their encoding, so it is always the default one.
    data: DAGRequest.encode({ ...decoded.value, encodeType: 0 }),
    startTs: request.startTs || startTsFallback,
    pagingSize: hasLimit ? 0n : request.pagingSize || pageRowsDefault,
    tasks: [],
  };
  let { ranges } = request;
  do {
    const page = await run({ ...query, ranges }, call);
    if (page.data === undefined) {
      const lock = page.locked && `a key is locked by transaction ${page.locked.lockVersion}`;
      yield failure(page, lock ?? page.otherError ?? `region error: ${page.regionError?.message}`);
      return;
    }
    yield { ...page, data: streamResponseOf(page.data) };
    if (page.range == null || call.signal.aborted) return;
    ranges = rangesBeyond(ranges, page.range, isDescending);
  } while (ranges.length > 0);
}

/** The Java client reads only `data`. Without an error there, it would silently omit the region's rows. */
function failure(response: Draft<Response>, msg: string): Draft<Response> {
  return { ...response, data: SelectResponse.encode({ error: { code: unknownErrorCode, msg } }) };
}

/** On the wire, a tipb.StreamResponse is a SelectResponse with at most one chunk. */
function streamResponseOf(data: Uint8Array): Uint8Array {
  const decoded = SelectResponse.decode(data);
  assert(decoded.ok, "the store decodes its own response");
  const { chunks, error, outputCounts, warningCount, warnings } = decoded.value;
  const rowsData = Buffer.concat(chunks.map((chunk) => chunk.rowsData));
  const joined = rowsData.length === 0 ? [] : [{ rowsData }];
  return SelectResponse.encode({ chunks: joined, error, outputCounts, warningCount, warnings });
}

/** Returns what remains of the ranges after a page. An empty end key means that there is no end. */
function rangesBeyond(
  ranges: readonly KeyRange[],
  page: Draft<KeyRange>,
  isDescending: boolean,
): KeyRange[] {
  const bound = Buffer.from((isDescending ? page.start : page.end) ?? []);
  const startsBefore = ({ start }: KeyRange) => Buffer.compare(start, bound) < 0;
  const endsAfter = ({ end }: KeyRange) => end.length === 0 || Buffer.compare(end, bound) > 0;
  return isDescending
    ? ranges.filter(startsBefore).map((each) => (endsAfter(each) ? { ...each, end: bound } : each))
    : ranges
        .filter(endsAfter)
        .map((each) => (startsBefore(each) ? { ...each, start: bound } : each));
}
