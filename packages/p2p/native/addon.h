// What the files of the transfer addon share.

#pragma once
#include <node_api.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { arguments_max = 6 };

// A call from JavaScript. Reading an argument of the wrong type clears `is_valid`.
typedef struct {
  napi_env env;
  napi_value values[arguments_max];
  bool is_valid;
} Call;

typedef struct {
  uint8_t* data;
  size_t length;
} Bytes;

Call read_call(napi_env env, napi_callback_info info);
// Accepts only a number that is not negative.
int64_t number_argument(Call* call, size_t at);
// Accepts only a Uint8Array.
Bytes bytes_argument(Call* call, size_t at);
// Accepts only an external with this tag.
void* external_argument(Call* call, size_t at, const napi_type_tag* tag);

// Throws a JavaScript error, and returns NULL.
napi_value fail(napi_env env, const char* message);
void export_function(napi_env env, napi_value exports, const char* name, napi_callback function);

void export_hashing(napi_env env, napi_value exports);
void export_streams(napi_env env, napi_value exports);
