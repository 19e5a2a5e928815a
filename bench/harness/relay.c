// relay DELAY_US LISTEN TARGET [LISTEN TARGET]...
//
// Forwards connections, and delays the data of each direction. An address is a loopback port or the path of a Unix socket.
// It prints "ready" when it listens. When its input closes, it prints the median delay in microseconds, and exits.
// network.ts compiles it. It is in C because the timers of Node.js cannot wait for less than a millisecond.
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { max_descriptors = 4096, max_events = 64, max_delay_us = 100000, retry_ns = 100000, ns_per_second = 1000000000 };

// A size of 0 marks the end of the stream.
struct chunk {
  struct chunk *next;
  int64_t received_ns;
  size_t size, sent;
  char data[];
};

static struct endpoint {
  const char *target;  // Only a listener has one.
  int peer;
  int has_ended;              // The end of the stream was delivered to this socket.
  struct chunk *head, *tail;  // The data for this socket. The queue is unbounded, like the bandwidth of the link.
} endpoints[max_descriptors];

static int poller, highest_descriptor;
static int64_t delay_ns, delivered_chunks, chunks_by_delay_us[max_delay_us + 1];

static int check(int result, const char *what) {
  if (result < 0) err(1, "%s", what);
  return result;
}

static int64_t now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (int64_t)time.tv_sec * ns_per_second + time.tv_nsec;
}

static void watch(int fd, struct endpoint endpoint) {
  if (fd >= max_descriptors) errx(1, "too many connections");
  if (fd > highest_descriptor) highest_descriptor = fd;
  endpoints[fd] = endpoint;
  check(epoll_ctl(poller, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}), "epoll_ctl");
}

// `attach` is bind or connect. Returns -1 if it fails.
static int open_socket(const char *address, typeof(connect) attach) {
  int is_unix = address[0] == '/', on = 1;
  int fd = check(socket(is_unix ? AF_UNIX : AF_INET, SOCK_STREAM, 0), "socket");
  struct sockaddr_un path = {.sun_family = AF_UNIX};
  struct sockaddr_in port = {.sin_family = AF_INET, .sin_port = htons(atoi(address)), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  if (strlen(address) >= sizeof path.sun_path) errx(1, "%s: the path is too long", address);
  strcpy(path.sun_path, address);
  if (!is_unix) {
    // Accepted sockets inherit these options.
    check(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
    check(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), "SO_REUSEADDR");
  }
  if ((is_unix ? attach(fd, &path, sizeof path) : attach(fd, &port, sizeof port)) == 0) return fd;
  close(fd);
  return -1;
}

static void accept_connection(int listener) {
  int client = check(accept(listener, NULL, NULL), "accept");
  int server = open_socket(endpoints[listener].target, connect);
  if (server < 0) {
    // The target may still be starting. The client sees the failure, and can connect again.
    close(client);
    return;
  }
  watch(client, (struct endpoint){.peer = server});
  watch(server, (struct endpoint){.peer = client});
}

static void receive(int fd) {
  static char buffer[1 << 16];
  ssize_t size = recv(fd, buffer, sizeof buffer, MSG_DONTWAIT);
  if (size < 0 && errno == EAGAIN) return;
  if (size <= 0) {
    // A reset is forwarded as the end of the stream.
    size = 0;
    check(epoll_ctl(poller, EPOLL_CTL_DEL, fd, NULL), "epoll_ctl");
  }
  struct chunk *chunk = malloc(sizeof *chunk + size);
  if (chunk == NULL) err(1, "malloc");
  *chunk = (struct chunk){.received_ns = now_ns(), .size = size};
  memcpy(chunk->data, buffer, size);
  struct endpoint *to = &endpoints[endpoints[fd].peer];
  if (to->head == NULL) to->head = chunk;
  else to->tail->next = chunk;
  to->tail = chunk;
}

// Sends the data that is due. Returns when to call it again, or INT64_MAX if the queue is empty.
static int64_t deliver(int fd) {
  struct endpoint *to = &endpoints[fd];
  for (struct chunk *chunk; (chunk = to->head) != NULL; to->head = chunk->next, free(chunk)) {
    int64_t now = now_ns();
    if (now < chunk->received_ns + delay_ns) return chunk->received_ns + delay_ns;
    if (chunk->size == 0) {
      shutdown(fd, SHUT_WR);
      to->has_ended = 1;
      if (endpoints[to->peer].has_ended) close(fd), close(to->peer);
      continue;
    }
    ssize_t sent = send(fd, chunk->data + chunk->sent, chunk->size - chunk->sent, MSG_DONTWAIT | MSG_NOSIGNAL);
    // The receiver has disconnected, which `receive` reports to the sender.
    if (sent < 0 && errno != EAGAIN) continue;
    if (sent > 0) chunk->sent += sent;
    if (chunk->sent < chunk->size) return now + retry_ns;
    int64_t delay_us = (now - chunk->received_ns) / 1000;
    chunks_by_delay_us[delay_us < max_delay_us ? delay_us : max_delay_us]++;
    delivered_chunks++;
  }
  return INT64_MAX;
}

static void deliver_all(int timer) {
  int64_t next_ns = INT64_MAX;
  for (int fd = 0; fd <= highest_descriptor; fd++) {
    int64_t due_ns = deliver(fd);
    if (due_ns < next_ns) next_ns = due_ns;
  }
  // Setting the timer also clears its last expiration. A time of zero disarms it.
  struct itimerspec alarm = {0};
  if (next_ns != INT64_MAX) alarm.it_value = (struct timespec){next_ns / ns_per_second, next_ns % ns_per_second};
  check(timerfd_settime(timer, TFD_TIMER_ABSTIME, &alarm, NULL), "timerfd_settime");
}

// A mean would mostly show how long bulk transfers waited for their receivers.
static int median_delay_us(void) {
  int64_t seen = 0;
  int delay_us = 0;
  while (2 * (seen += chunks_by_delay_us[delay_us]) < delivered_chunks) delay_us++;
  return delay_us;
}

int main(int count, char **arguments) {
  if (count < 4 || count % 2 != 0) errx(2, "usage: relay DELAY_US LISTEN TARGET [LISTEN TARGET]...");
  delay_ns = atoll(arguments[1]) * 1000;
  poller = check(epoll_create1(0), "epoll_create1");
  int timer = check(timerfd_create(CLOCK_MONOTONIC, 0), "timerfd_create");
  watch(timer, (struct endpoint){0});
  watch(STDIN_FILENO, (struct endpoint){0});
  // PostgreSQL may run as another user. As with its own sockets, the folder restricts the access.
  umask(0);
  for (int at = 2; at < count; at += 2) {
    int listener = check(open_socket(arguments[at], bind), arguments[at]);
    check(listen(listener, SOMAXCONN), "listen");
    watch(listener, (struct endpoint){.target = arguments[at + 1]});
  }
  puts("ready");
  fflush(stdout);
  for (;;) {
    struct epoll_event events[max_events];
    int ready = epoll_wait(poller, events, max_events, -1);
    if (ready < 0 && errno != EINTR) err(1, "epoll_wait");
    for (int at = 0; at < ready; at++) {
      int fd = events[at].data.fd;
      if (fd == STDIN_FILENO) {
        printf("%d\n", median_delay_us());
        return 0;
      }
      if (endpoints[fd].target != NULL) accept_connection(fd);
      else if (fd != timer) receive(fd);
    }
    deliver_all(timer);
  }
}
