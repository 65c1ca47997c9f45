/* Joins the TUN devices link1 to linkN, whose addresses end in 1 to N. Unlike netem, this needs no module of the kernel.
 *
 *     relay REGIONS MBIT ROUND_TRIP_MS LOSS_PERCENT
 *
 * Each region sends and receives at the given rate, behind a queue of one round trip that drops its tail. While the
 * working directory has a file cutK, all packets from and to region K are dropped. */
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { MAX_REGIONS = 9, SLOTS = 1 << 14, MTU = 1500, IP_HEADER = 20, TURNS_BETWEEN_CUT_CHECKS = 16 };
static const long long MILLI = 1000000;

struct packet {
  long long due;
  ssize_t length;
  unsigned char bytes[MTU];
};

struct queue {
  long long busy_until;
  unsigned first, next;
  struct packet packets[SLOTS];
};

static struct region {
  int device;
  bool is_cut;
  struct queue out, in;
} regions[MAX_REGIONS];

static int count;
static double nanos_per_byte, loss;
static long long round_trip;

static void enqueue(struct queue *queue, const struct packet *packet, long long now, long long delay) {
  if (queue->busy_until - now > round_trip || queue->next - queue->first == SLOTS) return;
  if (queue->busy_until < now) queue->busy_until = now;
  queue->busy_until += packet->length * nanos_per_byte;
  struct packet *slot = &queue->packets[queue->next++ % SLOTS];
  slot->due = queue->busy_until + delay;
  slot->length = packet->length;
  memcpy(slot->bytes, packet->bytes, packet->length);
}

/* Returns the oldest packet if it is due, and otherwise NULL. */
static struct packet *dequeue(struct queue *queue, long long now) {
  struct packet *oldest = &queue->packets[queue->first % SLOTS];
  if (queue->first == queue->next || oldest->due > now) return NULL;
  queue->first++;
  return oldest;
}

static void forward(struct region *from, long long now) {
  for (struct packet sent; (sent.length = read(from->device, sent.bytes, MTU)) >= IP_HEADER;) {
    bool is_ipv4 = sent.bytes[0] >> 4 == 4;
    if (is_ipv4 && !from->is_cut && drand48() >= loss) enqueue(&from->out, &sent, now, round_trip / 2);
  }
  for (struct packet *packet; (packet = dequeue(&from->out, now));) {
    int to = packet->bytes[IP_HEADER - 1];
    if (to >= 1 && to <= count) enqueue(&regions[to - 1].in, packet, packet->due, 0);
  }
}

static void deliver(struct region *to, long long now) {
  for (struct packet *packet; (packet = dequeue(&to->in, now));) {
    if (!to->is_cut && write(to->device, packet->bytes, packet->length) < 0) warn("a packet was not delivered");
  }
}

int main(int argc, char **argv) {
  count = argc == 5 ? atoi(argv[1]) : 0;
  if (count < 1 || count > MAX_REGIONS) errx(2, "usage: relay REGIONS MBIT ROUND_TRIP_MS LOSS_PERCENT");
  nanos_per_byte = 8000 / atof(argv[2]);
  round_trip = atof(argv[3]) * MILLI;
  loss = atof(argv[4]) / 100;
  srand48(time(NULL));
  for (int i = 0; i < count; i++) {
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    snprintf(request.ifr_name, IFNAMSIZ, "link%d", i + 1);
    regions[i].device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (regions[i].device < 0 || ioctl(regions[i].device, TUNSETIFF, &request) < 0) err(1, "%s", request.ifr_name);
  }
  for (long long turn = 0, last = 0;; turn++, usleep(1000)) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    long long now = time.tv_sec * 1000 * MILLI + time.tv_nsec;
    if (turn > 0 && now - last > 50 * MILLI) warnx("late by %lld ms: the machine is too busy", (now - last) / MILLI);
    last = now;
    for (int i = 0; i < count; i++) {
      char cut[] = {'c', 'u', 't', '1' + i, '\0'};
      if (turn % TURNS_BETWEEN_CUT_CHECKS == 0) regions[i].is_cut = access(cut, F_OK) == 0;
      forward(&regions[i], now);
    }
    for (int i = 0; i < count; i++) deliver(&regions[i], now);
  }
}
