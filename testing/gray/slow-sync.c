// A slow disk for LD_PRELOAD. Each sync waits for as many milliseconds as the file $SYNC_DELAY says, and creates the
// file $SYNC_MET to show that it did. The delay is read again while it waits, so that a disk that hangs can recover.
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STEP_MS 10

static long delay_ms(void) {
  long ms = 0;
  FILE *file = fopen(getenv("SYNC_DELAY"), "r");
  if (file == NULL) return 0;
  if (fscanf(file, "%ld", &ms) != 1) ms = 0;
  fclose(file);
  return ms;
}

static int delayed(long call, int fd) {
  for (long waited = 0; waited < delay_ms(); waited += STEP_MS) {
    if (waited == 0) close(creat(getenv("SYNC_MET"), 0600));
    usleep(STEP_MS * 1000);
  }
  return syscall(call, fd);
}

int fsync(int fd) { return delayed(SYS_fsync, fd); }
int fdatasync(int fd) { return delayed(SYS_fdatasync, fd); }
