import java.math.BigDecimal;
import java.util.HexFormat;
import org.tikv.common.columnar.TiColumnVector;
import org.tikv.common.types.*;

/** Gives a value the same text, whether it comes from a row, a chunk or SQL. */
final class Cells {
  private Cells() {}

  /** Returns the SQL that shows an expression in the client's units. */
  static String sql(String expression, DataType type) {
    String format = "%s";
    if (type instanceof BitType) format = "%s + 0";
    else if (type instanceof DateType) format = "DATEDIFF(%s, '1970-01-01')";
    else if (type instanceof AbstractDateTimeType) format = "ROUND(UNIX_TIMESTAMP(%s) * 1000000)";
    else if (type instanceof TimeType) format = "TIME_TO_SEC(%s) * 1000000000";
    else if (isBinary(type)) format = "LOWER(HEX(%s))";
    return String.format(format, expression);
  }

  /** Returns a BigDecimal, a String or null. */
  static Object of(Object value, DataType type) {
    if (value instanceof byte[] bytes) return HexFormat.of().formatHex(bytes);
    if (value instanceof Long number && type.isUnsigned()) {
      return new BigDecimal(Long.toUnsignedString(number));
    }
    if (value instanceof Double || value instanceof Float) {
      return new BigDecimal(value.toString()).stripTrailingZeros();
    }
    return value instanceof Number ? new BigDecimal(value.toString()) : value;
  }

  static Object of(TiColumnVector column, int row) {
    DataType type = column.dataType();
    if (column.isNullAt(row)) return null;
    if (type instanceof DecimalType) return column.getDecimal(row, 0, 0);
    if (type.getType() == MySQLType.TypeFloat) return of(column.getFloat(row), type);
    if (type instanceof RealType) return of(column.getDouble(row), type);
    if (isBinary(type)) return of(column.getBinary(row), type);
    if (type instanceof StringType || type instanceof EnumType) return column.getUTF8String(row);
    return of(column.getLong(row), type);
  }

  static String text(Object cell) {
    if (cell instanceof BigDecimal number) return number.toPlainString();
    return cell == null ? "NULL" : (String) cell;
  }

  @SuppressWarnings("unchecked")
  static int compare(Object a, Object b) {
    return ((Comparable<Object>) a).compareTo(b);
  }

  private static boolean isBinary(DataType type) {
    return type instanceof BytesType && !(type instanceof StringType);
  }
}
