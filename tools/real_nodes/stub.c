/* The program of every container in a real run. Its first argument selects its role.
 *
 *   pause                 Holds a pod's sandbox.
 *   serve                 An HTTP server. STUB_* variables give its behaviour, in seconds, and it
 *                         reports its start, SIGTERM and exit to the client over UDP.
 *   client MS IP:PORT...  Sends a request to each target every MS milliseconds, each on a new
 *                         connection. Prints every outcome, and every report of a server.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { REPORT_PORT = 9999, MAX_SOCKETS = 900 };
static const double NEVER = 1e18, HEARTBEAT = 0.2;
/* Shorter than the first retransmission of a SYN, which would hide a lost one. */
static const double TIMEOUT = 0.95;

static volatile sig_atomic_t has_sigterm;
/* The first is the listener or the socket for reports. The others are connections. */
static struct pollfd sockets[MAX_SOCKETS];
static int socket_count = 1;

static void on_sigterm(int number) { has_sigterm = number; }

static double earlier(double a, double b) { return a < b ? a : b; }

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_REALTIME, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static double setting(const char *name, double otherwise) {
  const char *text = getenv(name);
  if (!text) return otherwise;
  if (!strcmp(text, "None")) return NEVER;
  return strcmp(text, "True") ? atof(text) : 1;
}

static struct sockaddr_in address(const char *ip, int port) {
  return (struct sockaddr_in){AF_INET, htons(port), {inet_addr(ip)}};
}

static int bound_socket(int type, int port) {
  int fd = socket(AF_INET, type | SOCK_NONBLOCK, 0), on = 1;
  struct sockaddr_in any = address("0.0.0.0", port);
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (bind(fd, (struct sockaddr *)&any, sizeof any)) {
    perror("bind");
    return -1;
  }
  return fd;
}

/* Waits for a socket, SIGTERM or the given time. */
static void wait_until(double time) {
  double seconds = earlier(time - now(), 60);
  if (seconds < 0) seconds = 0;
  struct timespec limit = {seconds, (seconds - (long)seconds) * 1e9};
  sigset_t unblocked;
  sigemptyset(&unblocked);
  for (int i = 0; i < socket_count; i++) sockets[i].revents = 0;
  ppoll(sockets, socket_count, &limit, &unblocked);
}

static void close_connection(int i) {
  close(sockets[i].fd);
  sockets[i] = sockets[--socket_count];
}

static void report(const char *event) {
  char line[300];
  int size = snprintf(line, sizeof line, "%.3f report %s %s", now(), getenv("STUB_NAME"), event);
  int fd = socket(AF_INET, SOCK_DGRAM, 0);
  struct sockaddr_in client = address(getenv("STUB_CLIENT"), REPORT_PORT);
  sendto(fd, line, size, 0, (struct sockaddr *)&client, sizeof client);
  close(fd);
}

/* A hung server still accepts connections, as the kernel does for a real one. */
static void answer_requests(bool is_hung) {
  static const char response[] = "HTTP/1.0 200 OK\r\n\r\n";
  char request[2048];
  for (int i = socket_count - 1; i > 0; i--) {
    if (!sockets[i].revents) continue;
    if (read(sockets[i].fd, request, sizeof request) > 0) {
      if (is_hung) continue;
      send(sockets[i].fd, response, strlen(response), MSG_NOSIGNAL);
    }
    close_connection(i);
  }
  if (sockets[0].revents && socket_count < MAX_SOCKETS) {
    int fd = accept(sockets[0].fd, NULL, NULL);
    if (fd >= 0) sockets[socket_count++] = (struct pollfd){fd, POLLIN};
  }
}

static int serve(void) {
  double start = now(), heartbeat_at = NEVER;
  double opens_at = start + setting("STUB_OPENS_AFTER", 0);
  double hangs_at = start + setting("STUB_HANGS_AFTER", NEVER);
  double exits_at = start + setting("STUB_ENDS_AFTER", NEVER);
  int exit_code = setting("STUB_EXIT_CODE", 0);
  sockets[0] = (struct pollfd){-1, POLLIN};
  report("starts");
  while (now() < exits_at) {
    if (has_sigterm && heartbeat_at == NEVER) {
      report("gets-SIGTERM");
      heartbeat_at = now();
      double stops_at = now() + setting("STUB_STOPS_IN", 0);
      if (stops_at < exits_at) {
        exits_at = stops_at;
        exit_code = 0;
      }
      if (setting("STUB_CLOSES_ON_SIGTERM", 0)) {
        close(sockets[0].fd);
        sockets[0].fd = -1;
        opens_at = NEVER;
      }
    }
    if (now() >= heartbeat_at) {
      report("alive");
      heartbeat_at = now() + HEARTBEAT;
    }
    if (now() >= opens_at) {
      sockets[0].fd = bound_socket(SOCK_STREAM, setting("STUB_PORT", 8080));
      if (listen(sockets[0].fd, 128)) {
        exit_code = 1;
        break;
      }
      opens_at = NEVER;
    }
    wait_until(earlier(earlier(opens_at, exits_at), heartbeat_at));
    answer_requests(now() >= hangs_at);
  }
  report("exits");
  return exit_code;
}

static struct request {
  double sent_at;
  const char *target;
} requests[MAX_SOCKETS];

static void finish_request(int i, const char *outcome, const char *detail) {
  printf("%.3f %s %s %s\n", requests[i].sent_at, outcome, requests[i].target, detail);
  close_connection(i);
  requests[i] = requests[socket_count];
}

static void start_request(const char *target, int number) {
  char ip[16];
  int port, i = socket_count++;
  sscanf(target, "%15[^:]:%d", ip, &port);
  /* A source port that is reused soon can match an old conntrack entry, which leads to a pod that
   * is gone. So ports are used in sequence, and connections end with a reset. */
  int fd = bound_socket(SOCK_STREAM, 10000 + number % 55000);
  struct linger reset = {1, 0};
  setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  sockets[i] = (struct pollfd){fd, POLLOUT};
  requests[i] = (struct request){now(), target};
  struct sockaddr_in to = address(ip, port);
  if (connect(fd, (struct sockaddr *)&to, sizeof to) && errno != EINPROGRESS)
    finish_request(i, "failed", strerrorname_np(errno));
}

static void continue_request(int i) {
  static const char request[] = "GET / HTTP/1.0\r\n\r\n";
  char response[512];
  if (sockets[i].revents == POLLOUT) {
    send(sockets[i].fd, request, strlen(request), MSG_NOSIGNAL);
    sockets[i].events = POLLIN;
  } else if (sockets[i].revents) {
    int size = read(sockets[i].fd, response, sizeof response);
    if (size > 0) finish_request(i, "ok", "response");
    else finish_request(i, "failed", size ? strerrorname_np(errno) : "closed");
  } else if (now() > requests[i].sent_at + TIMEOUT) {
    finish_request(i, "failed", "timeout");
  }
}

static int run_client(double period, int target_count, char **targets) {
  sockets[0] = (struct pollfd){bound_socket(SOCK_DGRAM, REPORT_PORT), POLLIN};
  setlinebuf(stdout);
  double due = now();
  for (int number = 0; !has_sigterm;) {
    if (now() >= due && socket_count < MAX_SOCKETS) {
      start_request(targets[number % target_count], number);
      number++;
      if (due < now() - period) due = now(); /* do not catch up after a stall */
      due += period / target_count;
    }
    wait_until(due);
    char line[512];
    for (int size; sockets[0].revents && (size = read(sockets[0].fd, line, sizeof line)) > 0;)
      printf("%.*s\n", size, line);
    for (int i = socket_count - 1; i > 0; i--) continue_request(i);
  }
  return 0;
}

int main(int argc, char **argv) {
  /* SIGTERM is delivered only in wait_until, so that none is missed. */
  sigset_t blocked;
  sigemptyset(&blocked);
  sigaddset(&blocked, SIGTERM);
  sigprocmask(SIG_BLOCK, &blocked, NULL);
  signal(SIGTERM, on_sigterm);
  if (argc > 3 && !strcmp(argv[1], "client"))
    return run_client(atof(argv[2]) / 1000, argc - 3, argv + 3);
  if (argc > 1 && !strcmp(argv[1], "serve")) return serve();
  sockets[0].fd = -1;
  while (!has_sigterm) wait_until(NEVER);
  return 0;
}
