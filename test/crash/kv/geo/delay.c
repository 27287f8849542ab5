// Delays IP packets, as netem does, on kernels that are built without it. Every packet that is
// routed to the TUN device comes back from it after the delay. Ends when standard input closes.
//
// usage: delay DEVICE MILLISECONDS

#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

// While the queue is full, packets wait in the device's own queue, which drops the excess.
enum { packet_bytes_max = 1500, packets_max = 8192, ns_per_s = 1000000000 };

static struct packet {
  int64_t due_ns;
  ssize_t length;
  char bytes[packet_bytes_max];
} queue[packets_max];

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * ns_per_s + now.tv_nsec;
}

int main(int count, char **args) {
  if (count != 3) return 2;
  int64_t delay_ns = atoll(args[2]) * (ns_per_s / 1000);
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  strncpy(request.ifr_name, args[1], IFNAMSIZ - 1);
  int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) < 0) {
    perror("cannot open the TUN device");
    return 1;
  }
  puts("ready");
  fflush(stdout);

  for (uint64_t sent = 0, received = 0;;) {
    while (received - sent < packets_max) {
      struct packet *packet = &queue[received % packets_max];
      packet->length = read(device, packet->bytes, packet_bytes_max);
      if (packet->length <= 0) break;
      packet->due_ns = now_ns() + delay_ns;
      received += 1;
    }
    int64_t wait_ns = ns_per_s;
    for (; sent < received; sent += 1) {
      struct packet *packet = &queue[sent % packets_max];
      int64_t left_ns = packet->due_ns - now_ns();
      if (left_ns > 0) {
        wait_ns = left_ns;
        break;
      }
      if (write(device, packet->bytes, packet->length) < 0) perror("a packet was dropped");
    }
    struct timespec wait = {wait_ns / ns_per_s, wait_ns % ns_per_s};
    struct pollfd files[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                             {.fd = device, .events = received - sent < packets_max ? POLLIN : 0}};
    if (ppoll(files, 2, &wait, NULL) > 0 && files[0].revents != 0) return 0;
  }
}
