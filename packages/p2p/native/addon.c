// The entry point of the transfer addon, and the reading of arguments.

#include "addon.h"

Call read_call(napi_env env, napi_callback_info info) {
  Call call = {.env = env};
  size_t count = arguments_max;
  call.is_valid = napi_get_cb_info(env, info, &count, call.values, NULL, NULL) == napi_ok;
  return call;
}

int64_t number_argument(Call* call, size_t at) {
  int64_t number = 0;
  if (napi_get_value_int64(call->env, call->values[at], &number) == napi_ok && number >= 0) return number;
  call->is_valid = false;
  return 0;
}

Bytes bytes_argument(Call* call, size_t at) {
  napi_typedarray_type type;
  size_t length;
  void* data;
  napi_status status = napi_get_typedarray_info(call->env, call->values[at], &type, &length, &data, NULL, NULL);
  if (status == napi_ok && type == napi_uint8_array) return (Bytes){data, length};
  call->is_valid = false;
  return (Bytes){NULL, 0};
}

void* external_argument(Call* call, size_t at, const napi_type_tag* tag) {
  void* data = NULL;
  bool has_tag = false;
  if (napi_get_value_external(call->env, call->values[at], &data) == napi_ok) {
    napi_check_object_type_tag(call->env, call->values[at], tag, &has_tag);
  }
  if (!has_tag) call->is_valid = false;
  return has_tag ? data : NULL;
}

napi_value fail(napi_env env, const char* message) {
  napi_throw_error(env, NULL, message);
  return NULL;
}

void export_function(napi_env env, napi_value exports, const char* name, napi_callback function) {
  const napi_property_descriptor property = {
      .utf8name = name, .method = function, .attributes = napi_default_jsproperty};
  napi_define_properties(env, exports, 1, &property);
}

NAPI_MODULE_INIT() {
  export_hashing(env, exports);
  export_streams(env, exports);
  return exports;
}
