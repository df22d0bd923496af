/* The certificates of a listener, and the choices that a handshake makes among them. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define NAPI_VERSION 8
#include <node_api.h>
#include <openssl/ssl.h>

struct identity {
  SSL_CTX *context;
  uint8_t *ocsp;
  size_t ocsp_size;
};

/* Constant once created, except for `references`, which only JavaScript's thread touches. */
struct credentials {
  size_t references;
  bool requests_certificate;
  /* The preferred name in ALPN. */
  char protocol[16];
  size_t protocol_size;
  uint32_t count;
  struct identity identities[];
};

/* Why this Node cannot share its OpenSSL contexts, or NULL if it can. */
const char *node_support_missing(void);

/* `credentials` of `tls-codec.ts`. */
napi_value create_credentials(napi_env env, napi_callback_info info);

/* NULL unless `value` came from `create_credentials`. */
struct credentials *credentials_of(napi_env env, napi_value value);

void release_credentials(struct credentials *credentials);

/* The credentials must outlive the result. NULL if memory is short. */
SSL *new_server_ssl(struct credentials *credentials);
