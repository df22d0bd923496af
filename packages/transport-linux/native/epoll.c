/*
 * TCP and Unix sockets for one Node thread over one epoll set. A wake-up accepts and reads all
 * ready sockets into one shared buffer, and reports them to JavaScript in one call, as records of
 * integers.
 *
 * This file keeps one bit per connection, which marks the file descriptor as ours. The epoll set
 * holds the watched events, and JavaScript all other state. Only Node-API and libuv's handles are
 * used, which are stable across versions of Node.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define NAPI_VERSION 8
#include <node_api.h>
#include <uv.h>

/* The watched events of a file descriptor, stored in the upper half of its epoll data. */
enum { WATCH_READ = 1, WATCH_WRITE = 2, WATCH_ACCEPT = 4, WATCH_NODE = 8 };

/* Kinds of records; `sockets.ts` has the same. */
enum { RECORD_DATA, RECORD_END, RECORD_ERROR, RECORD_WRITABLE, RECORD_ACCEPTED, RECORD_REFUSED };

/* Integers of a record: kind, file descriptor, and three values by kind. */
enum { RECORD_FIELDS = 5 };

enum {
  /*
   * Upper bounds on sockets served, and on connections accepted per listener, in one turn of the
   * loop. Answers are written when the turn ends. With higher bounds, a thousand clients that come
   * or go together delay all messages by tens of milliseconds, and no time is saved.
   */
  EVENTS_MAX = 64,
  ACCEPTS_MAX = 16,
  READ_BYTES_MIN = 65536, /* A read asks for more while at most 16 sockets are ready. */
  /* Blocks of one write; the system takes no more than 1,024. */
  BLOCKS_MAX = 64,
  /* While a thread ends, Node runs single turns of its loop, which must return. */
  WAIT_MS_MAX = 1000,
};

struct loop {
  napi_env env;
  /* Watches the epoll set from Node's event loop, until `waitHere` is called. */
  uv_poll_t poll;
  /* After `waitHere`: runs before Node would wait, and keeps Node from waiting. */
  uv_prepare_t before_wait;
  uv_idle_t stay_awake;
  int open_handles;
  int epoll;
  napi_async_cleanup_hook_handle cleanup;
  napi_async_context context;
  napi_ref receiver;
  napi_ref on_records;
  /* JavaScript's memory, held by references for as long as this lives. */
  uint8_t *bytes;
  size_t bytes_size;
  int32_t *records;
  size_t records_max;
  size_t record_count;
  /* One bit for each file descriptor that is ours, to close them with the thread. */
  uint8_t *owned;
  size_t owned_size;
  size_t owned_count;
  struct epoll_event events[EVENTS_MAX];
  uint64_t left_out; /* The epoll data of the first socket that the last batch had no room for. */
};

static bool is_owned(const struct loop *loop, int fd) {
  return fd >= 0 && (size_t)fd / 8 < loop->owned_size && (loop->owned[fd / 8] >> (fd % 8) & 1);
}

/* The event loop goes on while there is a listener or a connection. */
static void update_references(struct loop *loop) {
  void (*update)(uv_handle_t *) = loop->owned_count > 0 ? uv_ref : uv_unref;
  update((uv_handle_t *)&loop->poll);
  update((uv_handle_t *)&loop->before_wait);
}

static bool own(struct loop *loop, int fd) {
  size_t at = (size_t)fd / 8;
  if (at >= loop->owned_size) {
    size_t size = (at + 1) * 2;
    uint8_t *grown = realloc(loop->owned, size);
    if (grown == NULL) return false;
    memset(grown + loop->owned_size, 0, size - loop->owned_size);
    loop->owned = grown;
    loop->owned_size = size;
  }
  loop->owned[at] |= (uint8_t)(1 << (fd % 8));
  loop->owned_count += 1;
  if (loop->owned_count == 1) update_references(loop);
  return true;
}

static bool disown(struct loop *loop, int fd) {
  if (!is_owned(loop, fd)) return false;
  loop->owned[fd / 8] &= (uint8_t)~(1 << (fd % 8));
  loop->owned_count -= 1;
  /* Closing is not enough: a child process that is starting holds a copy of the socket. */
  epoll_ctl(loop->epoll, EPOLL_CTL_DEL, fd, NULL);
  if (loop->owned_count == 0) update_references(loop);
  return true;
}

static void disown_and_close(struct loop *loop, int fd) {
  /* No retry after EINTR: Linux has closed the descriptor, and its number may be in use again. */
  if (disown(loop, fd)) close(fd);
}

/*
 * Returns 0 or the negative error. An unwatched socket leaves the set, so it cannot wake the loop.
 */
static int watch(struct loop *loop, int fd, uint32_t what, bool is_in_set) {
  struct epoll_event event = {
      .events = (what & (WATCH_READ | WATCH_ACCEPT) ? EPOLLIN : 0) |
                (what & WATCH_WRITE ? EPOLLOUT : 0),
      .data.u64 = (uint64_t)what << 32 | (uint32_t)fd,
  };
  if (what == 0) {
    return epoll_ctl(loop->epoll, EPOLL_CTL_DEL, fd, NULL) == 0 || errno == ENOENT ? 0 : -errno;
  }
  int operation = is_in_set ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
  return epoll_ctl(loop->epoll, operation, fd, &event) == 0 ? 0 : -errno;
}

static void record(struct loop *loop, int kind, int fd, int32_t a, int32_t b, int32_t c) {
  int32_t *at = loop->records + loop->record_count * RECORD_FIELDS;
  at[0] = kind;
  at[1] = fd;
  at[2] = a;
  at[3] = b;
  at[4] = c;
  loop->record_count += 1;
}

static bool has_room(const struct loop *loop, size_t used) {
  return loop->record_count < loop->records_max && used + READ_BYTES_MIN <= loop->bytes_size;
}

/* Writes the address as text. Returns its length; IPv4 that came to an IPv6 socket is IPv4. */
static size_t write_address(const struct sockaddr_storage *peer, char *into, int *port) {
  const struct sockaddr_in *four = (const struct sockaddr_in *)peer;
  const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)peer;
  bool is_four = peer->ss_family == AF_INET;
  *port = 0;
  if (!is_four && peer->ss_family != AF_INET6) return 0;
  *port = ntohs(is_four ? four->sin_port : six->sin6_port);
  if (is_four || IN6_IS_ADDR_V4MAPPED(&six->sin6_addr)) {
    const uint8_t *part = is_four ? (const uint8_t *)&four->sin_addr : six->sin6_addr.s6_addr + 12;
    return (size_t)sprintf(into, "%d.%d.%d.%d", part[0], part[1], part[2], part[3]);
  }
  return inet_ntop(AF_INET6, &six->sin6_addr, into, INET6_ADDRSTRLEN) == NULL ? 0 : strlen(into);
}

/* Returns the bytes of the buffer that are used after it. */
static size_t accept_ready(struct loop *loop, int listener, size_t used) {
  for (int count = 0; count < ACCEPTS_MAX && has_room(loop, used); count += 1) {
    struct sockaddr_storage peer;
    socklen_t size = sizeof peer;
    int fd = accept4(listener, (struct sockaddr *)&peer, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
      if (errno == EAGAIN) return used;
      /* Errors of the one connection; the rest is about us, such as EMFILE. */
      if (errno == EINTR || errno == ECONNABORTED || errno == EPROTO || errno == EPERM) continue;
      /*
       * New clients stay in the backlog until JavaScript watches again, which avoids a busy loop.
       */
      int error = errno;
      watch(loop, listener, 0, true);
      record(loop, RECORD_REFUSED, listener, -error, 0, 0);
      return used;
    }
    if (!own(loop, fd)) {
      close(fd);
      return used;
    }
    int port;
    size_t length = write_address(&peer, (char *)loop->bytes + used, &port);
    record(loop, RECORD_ACCEPTED, fd, listener, (int32_t)(used << 8 | length), port);
    used += length;
  }
  return used;
}

static size_t read_ready(struct loop *loop, int fd, uint32_t events, size_t used, size_t wanted) {
  ssize_t got = recv(fd, loop->bytes + used, MIN(wanted, loop->bytes_size - used), 0);
  if (got > 0) {
    record(loop, RECORD_DATA, fd, (int32_t)used, (int32_t)got, 0);
    return used + (size_t)got;
  }
  if (got == 0) record(loop, RECORD_END, fd, 0, 0, 0);
  else if (errno == EINTR) return used;
  else if (errno != EAGAIN) record(loop, RECORD_ERROR, fd, -errno, 0, 0);
  /* Nothing to read, yet reported for good: it would be so again at once. */
  else if (events & (EPOLLERR | EPOLLHUP)) record(loop, RECORD_ERROR, fd, -ECONNRESET, 0, 0);
  return used;
}

static void tell(struct loop *loop) {
  napi_env env = loop->env;
  napi_handle_scope scope;
  if (napi_open_handle_scope(env, &scope) != napi_ok) return;
  napi_value receiver, on_records, count;
  napi_get_reference_value(env, loop->receiver, &receiver);
  napi_get_reference_value(env, loop->on_records, &on_records);
  napi_create_uint32(env, (uint32_t)loop->record_count, &count);
  napi_status status =
      napi_make_callback(env, loop->context, receiver, on_records, 1, &count, NULL);
  if (status == napi_pending_exception) {
    napi_value error;
    if (napi_get_and_clear_last_exception(env, &error) == napi_ok) napi_fatal_exception(env, error);
  }
  napi_close_handle_scope(env, scope);
}

/* Waits for sockets and serves one batch. Returns false if Node's event loop should run next. */
static bool serve_batch(struct loop *loop, int timeout_ms) {
  int ready = epoll_wait(loop->epoll, loop->events, EVENTS_MAX, timeout_ms), first = 0, served = 0;
  bool is_node_ready = false;
  size_t used = 0;
  loop->record_count = 0;
  /* Busy sockets keep their order in epoll, so go on where the last batch ran out of room. */
  while (first < ready && loop->events[first].data.u64 != loop->left_out) first += 1;
  for (; served < ready && has_room(loop, used); served += 1) {
    const struct epoll_event *event = &loop->events[(first + served) % ready];
    int fd = (int)(uint32_t)event->data.u64;
    uint32_t what = event->data.u64 >> 32;
    uint32_t hangup = event->events & (EPOLLERR | EPOLLHUP);
    if (what & WATCH_NODE) is_node_ready = true;
    else if (what & WATCH_ACCEPT) used = accept_ready(loop, fd, used);
    else {
      bool writable = what & WATCH_WRITE && event->events & EPOLLOUT;
      if (what & WATCH_READ && event->events & (EPOLLIN | hangup)) {
        used = read_ready(loop, fd, event->events, used, READ_BYTES_MIN * MAX(1, 32 / ready));
      } else if (hangup) writable = true; /* Writing finds out what is wrong. */
      if (writable && loop->record_count < loop->records_max) {
        record(loop, RECORD_WRITABLE, fd, 0, 0, 0);
      }
    }
  }
  loop->left_out = served < ready ? loop->events[(first + served) % ready].data.u64 : 0;
  if (loop->record_count > 0) tell(loop);
  /* A full batch may have left out Node's event. */
  return !is_node_ready && ready > 0 && ready < EVENTS_MAX && has_room(loop, used);
}

static void on_ready(uv_poll_t *poll, int status, int events) {
  (void)status;
  (void)events;
  serve_batch(poll->data, 0);
}

static void do_nothing(uv_idle_t *idle) { (void)idle; }

/* How long Node would wait now: 0 if it has work, otherwise until its next timer. */
static int node_timeout_ms(uv_loop_t *uv) {
  uv_update_time(uv);
  int timeout_ms = uv_backend_timeout(uv);
  return timeout_ms < 0 || timeout_ms > WAIT_MS_MAX ? WAIT_MS_MAX : timeout_ms;
}

/* Serves sockets until Node has something to do. Node then polls once, without waiting. */
static void on_before_wait(uv_prepare_t *prepare) {
  struct loop *loop = prepare->data;
  uv_idle_stop(&loop->stay_awake);
  int timeout_ms = node_timeout_ms(prepare->loop);
  while (serve_batch(loop, timeout_ms)) {
    timeout_ms = node_timeout_ms(prepare->loop);
    if (timeout_ms == 0) break;
  }
  uv_idle_start(&loop->stay_awake, do_nothing);
}

static struct loop *arguments(napi_env env, napi_callback_info info, size_t count, napi_value *at) {
  void *loop;
  size_t given = count;
  napi_get_cb_info(env, info, &given, at, NULL, &loop);
  return loop;
}

static int integer(napi_env env, napi_value value) {
  int32_t number = -1;
  napi_get_value_int32(env, value, &number);
  return number;
}

static napi_value number(napi_env env, ssize_t value) {
  napi_value result;
  napi_create_int32(env, (int32_t)value, &result);
  return result;
}

/* The result of a write. As in libuv, a passing lack of kernel buffers is no failure. */
static napi_value written(napi_env env, ssize_t taken) {
  return number(env, taken >= 0 ? taken : errno == ENOBUFS ? -EAGAIN : -errno);
}

/* adopt(fd): a duplicate of a listening socket, watched. Its file descriptor, or the error. */
static napi_value adopt(napi_env env, napi_callback_info info) {
  napi_value given[1];
  struct loop *loop = arguments(env, info, 1, given);
  int fd = fcntl(integer(env, given[0]), F_DUPFD_CLOEXEC, 3);
  if (fd < 0) return number(env, -errno);
  /* Accepted sockets inherit these options. A Unix socket refuses them and does not need them. */
  int on = 1, interval = 10, count = 10;
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval);
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof count);
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (!own(loop, fd)) {
    close(fd);
    return number(env, -ENOMEM);
  }
  int error = watch(loop, fd, WATCH_ACCEPT, false);
  if (error == 0) return number(env, fd);
  disown_and_close(loop, fd);
  return number(env, error);
}

/* watch(fd, what, before): 0 or the error. */
static napi_value watch_for(napi_env env, napi_callback_info info) {
  napi_value given[3];
  struct loop *loop = arguments(env, info, 3, given);
  int fd = integer(env, given[0]);
  if (!is_owned(loop, fd)) return number(env, -EBADF);
  return number(env, watch(loop, fd, (uint32_t)integer(env, given[1]), integer(env, given[2])));
}

/* write(fd, bytes, from): how many bytes the system took from there on, or the error. */
static napi_value write_block(napi_env env, napi_callback_info info) {
  napi_value given[3];
  struct loop *loop = arguments(env, info, 3, given);
  int fd = integer(env, given[0]);
  size_t size;
  void *bytes;
  napi_status status =
      napi_get_typedarray_info(env, given[1], NULL, &size, &bytes, NULL, NULL);
  size_t from = (size_t)integer(env, given[2]);
  if (status != napi_ok || from > size) return number(env, -EINVAL);
  if (!is_owned(loop, fd)) return number(env, -EBADF);
  return written(env, send(fd, (uint8_t *)bytes + from, size - from, MSG_NOSIGNAL));
}

/* writeAll(fd, blocks, from): as write, of several blocks, `from` being in the first. */
static napi_value write_blocks(napi_env env, napi_callback_info info) {
  napi_value given[3];
  struct loop *loop = arguments(env, info, 3, given);
  int fd = integer(env, given[0]);
  size_t from = (size_t)integer(env, given[2]);
  uint32_t count = 0;
  if (napi_get_array_length(env, given[1], &count) != napi_ok) return number(env, -EINVAL);
  if (!is_owned(loop, fd)) return number(env, -EBADF);
  if (count > BLOCKS_MAX) count = BLOCKS_MAX;
  struct iovec blocks[BLOCKS_MAX];
  for (uint32_t index = 0; index < count; index += 1) {
    napi_value block;
    size_t size;
    void *bytes;
    if (napi_get_element(env, given[1], index, &block) != napi_ok ||
        napi_get_typedarray_info(env, block, NULL, &size, &bytes, NULL, NULL) != napi_ok ||
        from > size) {
      return number(env, -EINVAL);
    }
    blocks[index] = (struct iovec){(uint8_t *)bytes + from, size - from};
    from = 0;
  }
  struct msghdr message = {.msg_iov = blocks, .msg_iovlen = count};
  return written(env, sendmsg(fd, &message, MSG_NOSIGNAL));
}

/* finish(fd): says that no more comes. 0 or the error. */
static napi_value finish(napi_env env, napi_callback_info info) {
  napi_value given[1];
  struct loop *loop = arguments(env, info, 1, given);
  int fd = integer(env, given[0]);
  if (!is_owned(loop, fd)) return number(env, -EBADF);
  return number(env, shutdown(fd, SHUT_WR) == 0 ? 0 : -errno);
}

/* probe(fd, idleSeconds): turns on TCP keep-alive; `adopt` has set ten probes, ten seconds apart. */
static napi_value probe(napi_env env, napi_callback_info info) {
  napi_value given[2];
  struct loop *loop = arguments(env, info, 2, given);
  int fd = integer(env, given[0]);
  if (!is_owned(loop, fd)) return NULL;
  int on = 1, idle = integer(env, given[1]);
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle);
  setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  return NULL;
}

/* close(fd) */
static napi_value close_one(napi_env env, napi_callback_info info) {
  napi_value given[1];
  struct loop *loop = arguments(env, info, 1, given);
  disown_and_close(loop, integer(env, given[0]));
  return NULL;
}

/* own(fd): makes an open socket this thread's. 0 or the error. */
static napi_value own_one(napi_env env, napi_callback_info info) {
  napi_value given[1];
  struct loop *loop = arguments(env, info, 1, given);
  int fd = integer(env, given[0]);
  if (is_owned(loop, fd) || fcntl(fd, F_GETFD) < 0) return number(env, -EBADF);
  return number(env, own(loop, fd) ? 0 : -ENOMEM);
}

/* disown(fd): gives up a socket without closing it. */
static napi_value disown_one(napi_env env, napi_callback_info info) {
  napi_value given[1];
  struct loop *loop = arguments(env, info, 1, given);
  disown(loop, integer(env, given[0]));
  return NULL;
}

/* pair(): two connected Unix sockets that no thread owns, or the error. */
static napi_value pair(napi_env env, napi_callback_info info) {
  (void)info;
  int fds[2];
  napi_value result;
  if (napi_create_array(env, &result) != napi_ok) return NULL;
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) != 0) {
    return number(env, -errno);
  }
  for (uint32_t at = 0; at < 2; at += 1) napi_set_element(env, result, at, number(env, fds[at]));
  return result;
}

/*
 * waitHere(): from now on the thread sleeps in this epoll set, which watches Node's, and not the
 * other way round. A wake-up then takes one system call instead of three. 0 or the error.
 */
static napi_value wait_here(napi_env env, napi_callback_info info) {
  struct loop *loop = arguments(env, info, 0, NULL);
  if (uv_is_active((uv_handle_t *)&loop->before_wait)) return number(env, 0);
  /* Two epoll sets cannot watch each other. */
  uv_poll_stop(&loop->poll);
  int error = watch(loop, uv_backend_fd(loop->poll.loop), WATCH_READ | WATCH_NODE, false);
  if (error == 0) {
    uv_prepare_start(&loop->before_wait, on_before_wait);
    uv_idle_start(&loop->stay_awake, do_nothing);
  } else uv_poll_start(&loop->poll, UV_READABLE, on_ready);
  return number(env, error);
}

static void on_closed(uv_handle_t *handle) {
  struct loop *loop = handle->data;
  loop->open_handles -= 1;
  if (loop->open_handles > 0) return;
  napi_remove_async_cleanup_hook(loop->cleanup);
  free(loop->owned);
  free(loop);
}

/* The thread ends: its connections end with it, and no JavaScript runs any more. */
static void clean_up(napi_async_cleanup_hook_handle handle, void *data) {
  (void)handle;
  struct loop *loop = data;
  for (size_t fd = 0; fd < loop->owned_size * 8; fd += 1) disown_and_close(loop, (int)fd);
  uv_poll_stop(&loop->poll);
  close(loop->epoll);
  uv_close((uv_handle_t *)&loop->poll, on_closed);
  uv_close((uv_handle_t *)&loop->before_wait, on_closed);
  uv_close((uv_handle_t *)&loop->stay_awake, on_closed);
}

static napi_value fail(napi_env env, const char *what) {
  napi_throw_error(env, NULL, what);
  return NULL;
}

static bool define(napi_env env, napi_value object, const char *name, napi_callback call,
                   struct loop *loop) {
  napi_value function;
  return napi_create_function(env, name, NAPI_AUTO_LENGTH, call, loop, &function) == napi_ok &&
         napi_set_named_property(env, object, name, function) == napi_ok;
}

/*
 * open(bytes: Uint8Array, records: Int32Array, onRecords: (count) => void): the functions above.
 * Both arrays are written to from now on, until the thread ends.
 */
static napi_value open_loop(napi_env env, napi_callback_info info) {
  napi_value given[3];
  arguments(env, info, 3, given);
  struct loop *loop = calloc(1, sizeof *loop);
  if (loop == NULL) return fail(env, "no memory");
  size_t record_fields = 0;
  void *bytes = NULL;
  void *records = NULL;
  if (napi_get_typedarray_info(env, given[0], NULL, &loop->bytes_size, &bytes, NULL, NULL) !=
          napi_ok ||
      napi_get_typedarray_info(env, given[1], NULL, &record_fields, &records, NULL, NULL) !=
          napi_ok) {
    free(loop);
    return fail(env, "expected memory for bytes and records");
  }
  loop->env = env;
  loop->bytes = bytes;
  loop->records = records;
  loop->records_max = record_fields / RECORD_FIELDS;
  uv_loop_t *uv;
  loop->epoll = epoll_create1(EPOLL_CLOEXEC);
  if (loop->epoll < 0 || napi_get_uv_event_loop(env, &uv) != napi_ok ||
      uv_poll_init(uv, &loop->poll, loop->epoll) != 0) {
    if (loop->epoll >= 0) close(loop->epoll);
    free(loop);
    return fail(env, "cannot watch an epoll set");
  }
  uv_prepare_init(uv, &loop->before_wait);
  uv_idle_init(uv, &loop->stay_awake);
  uv_unref((uv_handle_t *)&loop->stay_awake);
  loop->poll.data = loop->before_wait.data = loop->stay_awake.data = loop;
  loop->open_handles = 3;
  napi_value name, receiver, pinned;
  napi_ref keep;
  napi_create_string_utf8(env, "godwit:sockets", NAPI_AUTO_LENGTH, &name);
  napi_create_object(env, &receiver);
  napi_async_init(env, receiver, name, &loop->context);
  napi_create_reference(env, receiver, 1, &loop->receiver);
  napi_create_reference(env, given[2], 1, &loop->on_records);
  for (int index = 0; index < 2; index += 1) {
    napi_get_typedarray_info(env, given[index], NULL, NULL, NULL, &pinned, NULL);
    napi_create_reference(env, pinned, 1, &keep);
  }
  napi_add_async_cleanup_hook(env, clean_up, loop, &loop->cleanup);
  uv_poll_start(&loop->poll, UV_READABLE, on_ready);
  update_references(loop);
  bool defined = define(env, receiver, "adopt", adopt, loop) &&
                 define(env, receiver, "watch", watch_for, loop) &&
                 define(env, receiver, "write", write_block, loop) &&
                 define(env, receiver, "writeAll", write_blocks, loop) &&
                 define(env, receiver, "finish", finish, loop) &&
                 define(env, receiver, "probe", probe, loop) &&
                 define(env, receiver, "own", own_one, loop) &&
                 define(env, receiver, "disown", disown_one, loop) &&
                 define(env, receiver, "pair", pair, loop) &&
                 define(env, receiver, "waitHere", wait_here, loop) &&
                 define(env, receiver, "close", close_one, loop);
  return defined ? receiver : NULL;
}

NAPI_MODULE_INIT() {
  napi_value function;
  if (napi_create_function(env, "open", NAPI_AUTO_LENGTH, open_loop, NULL, &function) != napi_ok ||
      napi_set_named_property(env, exports, "open", function) != napi_ok) {
    return NULL;
  }
  return exports;
}
