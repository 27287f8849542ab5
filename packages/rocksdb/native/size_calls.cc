// The JavaScript functions that measure key ranges.

#include <cmath>
#include <utility>

#include "javascript.h"
#include "range_sizes.h"

namespace sampan {

namespace {

// Resolves with the MeasuredPage of src/sizes.ts.
class PageMeasured : public Answer {
 public:
  PageMeasured(napi_deferred deferred, Failure failure, MeasuredPage page)
      : deferred_(deferred), failure_(std::move(failure)), page_(std::move(page)) {}

  void Settle(napi_env env, const Answers& answers) override {
    const auto buffer_of = [&](const std::string& key) {
      napi_value buffer = Null(env);
      if (!failure_) failure_ = NewBuffer(env, key.data(), key.size(), &buffer);
      return buffer;
    };
    napi_value spans = nullptr;
    napi_create_array(env, &spans);
    uint32_t count = 0;
    for (const auto& [first, size] : page_.spans) {
      napi_value span = nullptr;
      napi_create_object(env, &span);
      napi_set_named_property(env, span, "first", buffer_of(first));
      napi_set_named_property(env, span, "bytes", NumberValue(env, std::round(size.bytes)));
      napi_set_named_property(env, span, "rows", NumberValue(env, std::round(size.rows)));
      napi_set_element(env, spans, count++, span);
    }
    napi_value page = nullptr;
    napi_create_object(env, &page);
    napi_set_named_property(env, page, "spans", spans);
    napi_set_named_property(env, page, "rest", page_.rest ? buffer_of(*page_.rest) : Null(env));
    if (failure_) return answers.Reject(env, deferred_, failure_);
    answers.Resolve(env, deferred_, page);
  }

 private:
  const napi_deferred deferred_;
  Failure failure_;
  const MeasuredPage page_;
};

// measure(database, family, lower, upper, spanBytes, spanRows). With 0 rows, it estimates.
napi_value Measure(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const auto database = arguments.Object<Database>(0);
  if (!arguments.Ok()) return nullptr;
  const MeasuredRange range{arguments.Family(1, *database), arguments.Copy(2), arguments.Copy(3)};
  const RowsSize span{static_cast<double>(arguments.Number(4)), static_cast<double>(arguments.Number(5))};
  if (!arguments.Ok()) return nullptr;
  return Promised(env, database, [database, range, span](napi_deferred deferred) {
    MeasuredPage page;
    Failure failure = span.rows == 0 ? EstimateRows(database->Rocks(), range, &page)
                                     : MeasureRows(database->Rocks(), range, span, &page);
    return std::make_unique<PageMeasured>(deferred, std::move(failure), std::move(page));
  });
}

}  // namespace

const std::vector<Call> size_calls = {{"measure", Measure}};

}  // namespace sampan
