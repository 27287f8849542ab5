// A TLS 1.3 connection that a shared key authenticates, with blocking calls. It knows nothing of Node.
// Only OpenSSL parses what arrives: every size and position comes from the caller.

#pragma once
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

enum { key_bytes = 32, hash_bytes = 32 };

// One thread at a time may use it.
typedef struct {
  int socket;
  uint8_t key[key_bytes];
  SSL* ssl;
  uint64_t key_used_bytes;
  // Collects encrypted records, so that many share a system call. The caller lends it for each call.
  uint8_t* output;
  size_t output_capacity;
  size_t output_bytes;
  // The sum and the longest of the waits for data to arrive.
  double waited_ms;
  double longest_wait_ms;
  // The first failure, or empty. The connection is unusable afterwards.
  char error[128];
} Tls;

// The receiver passes a greeting, which it sends unencrypted, and is then the server. The sender has read
// that greeting and passes none. Each function returns false after a failure.
bool tls_connect(Tls* tls, const uint8_t* greeting, size_t greeting_bytes);
bool tls_send(Tls* tls, const uint8_t* content, size_t bytes);
bool tls_send_file(Tls* tls, int file, int64_t position, size_t bytes);
// Fills `into`. Unless `hashes` is NULL, it gets the SHA-256 of every `piece_bytes` bytes and of the rest.
bool tls_receive(Tls* tls, uint8_t* into, size_t bytes, size_t piece_bytes, uint8_t* hashes);
// Idempotent.
void tls_close(Tls* tls);
