import java.util.List;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;

/** Checks the store with TiKV's official Java client. The suite runs the checks one by one. */
final class Main {
  interface Body {
    void run(TiSession session) throws Exception;
  }

  private static final int TIMEOUT_MS = 20_000;

  record Check(String name, Body body) {}

  private Main() {}

  public static void main(String[] words) throws Exception {
    try {
      run(words);
      System.exit(0);
    } catch (Exception | AssertionError error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  /** Takes {@code list KIND}, {@code run KIND INDEX} or {@code tables DATABASE}. */
  private static void run(String[] words) throws Exception {
    if (words.length < 2) {
      throw new IllegalArgumentException("usage: list KIND | run KIND INDEX | tables DATABASE");
    }
    boolean isRaw = words[1].equals("raw");
    List<Check> checks = isRaw ? Raw.CHECKS : Transactions.CHECKS;
    if (words[0].equals("list")) {
      checks.forEach(check -> System.out.println(check.name()));
      return;
    }
    try (TiSession session = TiSession.create(configuration(isRaw))) {
      if (words[0].equals("tables")) Tables.print(session, words[1]);
      else checks.get(Integer.parseInt(words[2])).body().run(session);
    }
  }

  /** {@code KV_PD} is the PD address and {@code KV_API} is v1 or v2. */
  private static TiConfiguration configuration(boolean isRaw) {
    String pd = System.getenv("KV_PD");
    TiConfiguration configuration =
        isRaw ? TiConfiguration.createRawDefault(pd) : TiConfiguration.createDefault(pd);
    configuration.setEnableAtomicForCAS(true);
    // A machine that is busy with other tests may take longer than the library allows.
    configuration.setTimeout(TIMEOUT_MS);
    configuration.setRawKVReadTimeoutInMS(TIMEOUT_MS);
    configuration.setRawKVWriteTimeoutInMS(TIMEOUT_MS);
    configuration.setRawKVBatchReadTimeoutInMS(TIMEOUT_MS);
    configuration.setRawKVBatchWriteTimeoutInMS(TIMEOUT_MS);
    boolean isV2 = "v2".equals(System.getenv("KV_API"));
    return configuration.setApiVersion(
        isV2 ? TiConfiguration.ApiVersion.V2 : TiConfiguration.ApiVersion.V1);
  }
}
