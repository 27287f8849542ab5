import com.pingcap.tidb.tipb.EncodeType;
import java.math.BigDecimal;
import java.util.*;
import java.util.stream.Collectors;
import org.tikv.common.Snapshot;
import org.tikv.common.columnar.TiChunk;
import org.tikv.common.expression.*;
import org.tikv.common.expression.AggregateFunction.FunctionType;
import org.tikv.common.meta.TiDAGRequest;
import org.tikv.common.meta.TiDAGRequest.IndexScanType;
import org.tikv.common.meta.TiDAGRequest.PushDownType;
import org.tikv.common.meta.TiTableInfo;
import org.tikv.common.operation.SchemaInfer;
import org.tikv.common.predicates.TiKVScanAnalyzer;
import org.tikv.common.types.*;
import org.tikv.common.util.RangeSplitter;

/** A query of one table, planned as TiSpark plans it. This class does Spark's part of the work. */
final class Query {
  enum Way { ROWS, CHUNKS, STREAM }

  private final TiTableInfo table;
  private final IndexScanType scan;
  private final List<String> columns;
  private final List<Expression> filters = new ArrayList<>();
  private final List<AggregateFunction> aggregates = new ArrayList<>();
  private String where = "TRUE";
  private ColumnRef group;
  private int top;

  /** {@code columns} must include those of the filters, aggregates and groups. */
  Query(TiTableInfo table, IndexScanType scan, String columns) {
    this.table = table;
    this.scan = scan;
    this.columns = List.of(columns.split(" "));
  }

  Query where(String sql, Expression... conditions) {
    where = sql;
    filters.addAll(List.of(conditions));
    return this;
  }

  Query aggregate(FunctionType function, String name) {
    ColumnRef column = ColumnRef.create(name, table);
    DataType type = column.getDataType();
    if (function == FunctionType.Count) type = IntegerType.BIGINT;
    if (function == FunctionType.Sum) {
      type = type instanceof RealType ? RealType.DOUBLE : DecimalType.DECIMAL;
    }
    aggregates.add(AggregateFunction.newCall(function, column, type));
    return this;
  }

  Query groupBy(String name) {
    group = ColumnRef.create(name, table);
    return aggregate(FunctionType.First, name);
  }

  /** Keeps the rows with the greatest values in the first column. */
  Query top(int count) {
    top = count;
    return this;
  }

  /** The client cannot look up rows through an index in chunks. */
  List<Way> ways() {
    return scan == IndexScanType.INDEX_SCAN ? List.of(Way.ROWS, Way.STREAM) : List.of(Way.values());
  }

  String sql() {
    List<String> items = new ArrayList<>();
    for (AggregateFunction each : aggregates) {
      String name = ((ColumnRef) each.getArgument()).getName();
      String call = each.getType() == FunctionType.First ? name : each.getType() + "(" + name + ")";
      items.add(Cells.sql(call, each.getDataType()));
    }
    if (aggregates.isEmpty()) {
      for (String name : columns) items.add(Cells.sql(name, table.getColumn(name).getType()));
    }
    return String.format("SELECT %s FROM %s WHERE %s", String.join(", ", items), table.getName(), where)
        + (group == null ? "" : " GROUP BY " + group.getName())
        + (top == 0 ? "" : " ORDER BY 1 DESC LIMIT " + top);
  }

  List<Object[]> run(Snapshot snapshot, Way way) {
    TiDAGRequest request = plan(snapshot, way);
    Rows.expect("the scan of " + sql(), request.getIndexScanType(), scan);
    List<Object[]> rows = new ArrayList<>();
    for (long id : request.getPrunedPhysicalIds()) {
      TiDAGRequest part = request.copyReqWithPhysicalId(id);
      if (way == Way.CHUNKS) readChunks(snapshot, part, rows);
      else readRows(snapshot, part, rows);
    }
    if (!aggregates.isEmpty()) return merge(rows);
    if (top == 0) return rows;
    rows.sort((a, b) -> Cells.compare(b[0], a[0]));
    return rows.subList(0, top);
  }

  private TiDAGRequest plan(Snapshot snapshot, Way way) {
    TiDAGRequest request =
        new TiDAGRequest(
            way == Way.STREAM ? PushDownType.STREAMING : PushDownType.NORMAL,
            way == Way.CHUNKS ? EncodeType.TypeChunk : EncodeType.TypeDefault,
            TimeZone.getDefault().getRawOffset() / 1000);
    var infos = columns.stream().map(table::getColumn).collect(Collectors.toList());
    // Without statistics, the planner prefers any index to the table.
    boolean mayUseIndex = scan != IndexScanType.TABLE_SCAN;
    new TiKVScanAnalyzer()
        .buildTiDAGReq(
            mayUseIndex, true, false, infos, filters, table, null, snapshot.getTimestamp(), request);
    for (String name : columns) request.addRequiredColumn(ColumnRef.create(name, table));
    aggregates.forEach(request::addAggregate);
    if (group != null) request.addGroupByItem(ByItem.create(group, false));
    if (top > 0) {
      request.addOrderByItem(ByItem.create(ColumnRef.create(columns.get(0), table), true));
      request.setLimit(top);
    }
    return request;
  }

  private static void readRows(Snapshot snapshot, TiDAGRequest request, List<Object[]> rows) {
    List<DataType> types = SchemaInfer.create(request).getTypes();
    for (var found = snapshot.tableReadRow(request, request.getPhysicalId()); found.hasNext(); ) {
      var row = found.next();
      Object[] cells = new Object[types.size()];
      Arrays.setAll(cells, at -> Cells.of(row.get(at, null), types.get(at)));
      rows.add(cells);
    }
  }

  private static void readChunks(Snapshot snapshot, TiDAGRequest request, List<Object[]> rows) {
    var tasks =
        RangeSplitter.newSplitter(snapshot.getSession().getRegionManager())
            .splitRangeByRegion(request.getRangesByPhysicalId(request.getPhysicalId()));
    for (var found = snapshot.tableReadChunk(request, tasks, 1024); found.hasNext(); ) {
      TiChunk chunk = found.next();
      for (int row = 0; row < chunk.numOfRows(); row += 1) {
        Object[] cells = new Object[chunk.numOfCols()];
        for (int at = 0; at < cells.length; at += 1) cells[at] = Cells.of(chunk.column(at), row);
        rows.add(cells);
      }
    }
  }

  /** Each region returns its own aggregates, followed by the group's value. */
  private List<Object[]> merge(List<Object[]> parts) {
    Map<Object, Object[]> groups = new HashMap<>();
    for (Object[] part : parts) {
      Object[] total =
          groups.computeIfAbsent(
              group == null ? null : part[aggregates.size()], key -> new Object[aggregates.size()]);
      Arrays.setAll(total, at -> combine(aggregates.get(at), total[at], part[at]));
    }
    return new ArrayList<>(groups.values());
  }

  private static Object combine(AggregateFunction aggregate, Object a, Object b) {
    if (a == null || b == null) return a == null ? b : a;
    return switch (aggregate.getType()) {
      case First -> a;
      case Min -> Cells.compare(a, b) <= 0 ? a : b;
      case Max -> Cells.compare(a, b) >= 0 ? a : b;
      case Count, Sum -> {
        BigDecimal sum = ((BigDecimal) a).add((BigDecimal) b);
        yield aggregate.getDataType() instanceof RealType ? sum.stripTrailingZeros() : sum;
      }
    };
  }
}
