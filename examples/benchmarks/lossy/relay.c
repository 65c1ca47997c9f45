/* Joins the TUN devices link1 to link3, whose addresses end in 1 to 3. Each sender has 100 Mbit/s and a queue of one
 * round trip. Packets take 75 ms, and one in a hundred is lost. Unlike netem, this needs no module of the kernel. */
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { NODES = 3, SLOTS = 1 << 16, MTU = 1500, NANOS_PER_BYTE = 80, DELAY_NANOS = 75000000 };

struct packet {
  long long due;
  ssize_t length;
  unsigned char bytes[MTU];
};

static struct sender {
  int device;
  long long busy_until;
  unsigned first, next;
  struct packet packets[SLOTS];
} senders[NODES];

static void receive(struct sender *from, long long now) {
  while (from->next - from->first < SLOTS) {
    struct packet *packet = &from->packets[from->next % SLOTS];
    packet->length = read(from->device, packet->bytes, MTU);
    if (packet->length < 0) return;
    if (packet->bytes[0] >> 4 != 4 || from->busy_until - now > 2 * DELAY_NANOS) continue;
    from->busy_until = (from->busy_until > now ? from->busy_until : now) + packet->length * NANOS_PER_BYTE;
    packet->due = from->busy_until + DELAY_NANOS;
    if (rand() % 100 != 0) from->next++;
  }
}

static void deliver(struct sender *from, long long now) {
  for (; from->first != from->next && from->packets[from->first % SLOTS].due <= now; from->first++) {
    struct packet *packet = &from->packets[from->first % SLOTS];
    unsigned to = packet->bytes[19] - 1;
    if (to < NODES && write(senders[to].device, packet->bytes, packet->length) < 0) warn("link%u", to + 1);
  }
}

int main(void) {
  for (int i = 0; i < NODES; i++) {
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    snprintf(request.ifr_name, IFNAMSIZ, "link%d", i + 1);
    senders[i].device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (senders[i].device < 0 || ioctl(senders[i].device, TUNSETIFF, &request) < 0) err(1, "%s", request.ifr_name);
  }
  for (struct timespec time;; usleep(500)) {
    clock_gettime(CLOCK_MONOTONIC, &time);
    long long now = time.tv_sec * 1000000000LL + time.tv_nsec;
    for (int i = 0; i < NODES; i++) {
      receive(&senders[i], now);
      deliver(&senders[i], now);
    }
  }
}
