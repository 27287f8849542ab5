import static org.tikv.common.expression.AggregateFunction.FunctionType.*;
import static org.tikv.common.expression.ComparisonBinaryExpression.*;
import static org.tikv.common.expression.LogicalBinaryExpression.or;
import static org.tikv.common.meta.TiDAGRequest.IndexScanType.*;

import java.io.PrintStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.sql.Date;
import java.sql.Timestamp;
import java.util.*;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.tikv.common.TiSession;
import org.tikv.common.expression.*;
import org.tikv.common.meta.TiColumnInfo;
import org.tikv.common.meta.TiTableInfo;

/**
 * Reads the tables of test/clients/tidb/java-client.ts, as TiSpark does. Each result is printed as
 * its name, the SQL that should return the same rows, the rows, and an empty line.
 */
final class Tables {
  private static final PrintStream OUT = new PrintStream(System.out, false, StandardCharsets.UTF_8);

  private Tables() {}

  static void print(TiSession session, String database) {
    var catalog = session.getCatalog();
    List<Object[]> columns = new ArrayList<>();
    for (TiTableInfo table : catalog.listTables(catalog.getDatabase(database))) {
      for (TiColumnInfo column : table.getColumns()) {
        columns.add(new Object[] {table.getName(), column.getName()});
      }
    }
    String sql = "SELECT table_name, column_name FROM information_schema.columns";
    print("the catalog", sql + " WHERE table_schema = DATABASE()", columns);

    Map<String, Query> queries = new LinkedHashMap<>();
    addItemQueries(queries, catalog.getTable(database, "items"));
    addEventQueries(queries, catalog.getTable(database, "events"));
    queries.forEach(
        (name, query) -> {
          for (Query.Way way : query.ways()) {
            String title = name + " (" + way.name().toLowerCase() + ")";
            print(title, query.sql(), query.run(session.createSnapshot(), way));
          }
        });
  }

  private static void addItemQueries(Map<String, Query> queries, TiTableInfo items) {
    Function<String, ColumnRef> column = name -> ColumnRef.create(name, items);
    String all = "id shelf code big price ratio weight name note data day seen stamp span state flags added";
    queries.put("every type", new Query(items, TABLE_SCAN, all));
    queries.put(
        "a range of the primary key",
        new Query(items, TABLE_SCAN, "id note")
            .where(
                "id >= 240 AND id < 510",
                greaterEqual(column.apply("id"), value(240L)),
                lessThan(column.apply("id"), value(510L))));
    queries.put(
        "a filter on numbers",
        new Query(items, TABLE_SCAN, "id price ratio weight")
            .where(
                "(price > 700.5 OR ratio <= -200.25) AND weight != 300.5",
                or(
                    greaterThan(column.apply("price"), value(new BigDecimal("700.5"))),
                    lessEqual(column.apply("ratio"), value(-200.25))),
                notEqual(column.apply("weight"), value(300.5f))));
    queries.put(
        "a filter on strings and NULL",
        new Query(items, TABLE_SCAN, "id note price")
            .where(
                "note LIKE '%é 1%' AND note < 'café 19' AND price IS NOT NULL",
                StringRegExpression.contains(column.apply("note"), value("é 1")),
                lessThan(column.apply("note"), value("café 19")),
                Not.not(new IsNull(column.apply("price")))));
    queries.put(
        "a filter on times",
        new Query(items, TABLE_SCAN, "id day seen stamp")
            .where(
                "day > '2020-03-01' AND seen >= '2020-01-05 04:00:00' AND stamp < '2020-01-20 06:00:00'",
                greaterThan(column.apply("day"), value(Date.valueOf("2020-03-01"))),
                greaterEqual(column.apply("seen"), value(Timestamp.valueOf("2020-01-05 04:00:00"))),
                lessThan(column.apply("stamp"), value(Timestamp.valueOf("2020-01-20 06:00:00")))));
    queries.put(
        "an index alone",
        new Query(items, COVERING_INDEX_SCAN, "shelf name id")
            .where("shelf = 3", equal(column.apply("shelf"), value(3L))));
    queries.put(
        "rows through an index",
        new Query(items, INDEX_SCAN, "id shelf price note")
            .where("shelf = 5", equal(column.apply("shelf"), value(5L))));
    queries.put(
        "a row through a unique index",
        new Query(items, INDEX_SCAN, "id code note")
            .where("code = 'c77'", equal(column.apply("code"), value("c77"))));
    queries.put(
        "aggregates",
        new Query(items, TABLE_SCAN, "id price ratio weight note day stamp")
            .aggregate(Count, "price")
            .aggregate(Sum, "id")
            .aggregate(Sum, "price")
            .aggregate(Sum, "ratio")
            .aggregate(Sum, "weight")
            .aggregate(Max, "weight")
            .aggregate(Min, "note")
            .aggregate(Max, "day")
            .aggregate(Max, "stamp"));
    queries.put(
        "groups of filtered rows",
        new Query(items, TABLE_SCAN, "id name price")
            .where("price < 900", lessThan(column.apply("price"), value(new BigDecimal("900"))))
            .aggregate(Count, "id")
            .aggregate(Min, "price")
            .groupBy("name"));
    queries.put("a top N", new Query(items, TABLE_SCAN, "ratio id note").top(25));
  }

  private static void addEventQueries(Map<String, Query> queries, TiTableInfo events) {
    queries.put("a partitioned table without a key", new Query(events, TABLE_SCAN, "n kind"));
    queries.put(
        "groups of one partition",
        new Query(events, TABLE_SCAN, "n kind")
            .where("n < 90", lessThan(ColumnRef.create("n", events), value(90L)))
            .aggregate(Sum, "n")
            .groupBy("kind"));
  }

  private static Constant value(Object value) {
    return Constant.create(value, null);
  }

  private static void print(String name, String sql, List<Object[]> rows) {
    StringBuilder text = new StringBuilder(name + "\n" + sql + "\n");
    for (Object[] row : rows) {
      text.append(Arrays.stream(row).map(Cells::text).collect(Collectors.joining("\t"))).append('\n');
    }
    OUT.println(text);
    OUT.flush();
  }
}
