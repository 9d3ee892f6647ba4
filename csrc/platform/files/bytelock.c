#include "platform/files/bytelock.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#define MAPPING_BYTES 4096u

static int set(int fd, short type, uint64_t byte, uint32_t count) {
	struct flock lock = {.l_type = type, .l_whence = SEEK_SET, .l_start = (off_t)byte, .l_len = count, .l_pid = 0};
	return fcntl(fd, F_OFD_SETLK, &lock);
}

int pm_bytelock_take(int fd, uint64_t byte) {
	return set(fd, F_WRLCK, byte, 1);
}

void pm_bytelock_drop(int fd, uint64_t byte) {
	set(fd, F_UNLCK, byte, 1);
}

int pm_bytelock_share(int fd, uint64_t byte) {
	return set(fd, F_RDLCK, byte, 1);
}

int pm_bytelock_take_all(int fd, uint64_t byte, uint32_t count) {
	return set(fd, F_WRLCK, byte, count);
}

void pm_bytelock_drop_all(int fd, uint64_t byte, uint32_t count) {
	set(fd, F_UNLCK, byte, count);
}

int pm_bytelock_share_all(int fd, uint64_t byte, uint32_t count) {
	return set(fd, F_RDLCK, byte, count);
}

int pm_bytelock_held(int fd, uint64_t byte, uint32_t count) {
	struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)byte, .l_len = count, .l_pid = 0};
	if (fcntl(fd, F_OFD_GETLK, &lock) != 0)
		return -1;
	return lock.l_type != F_UNLCK;
}

/* The mapping is never accessed. It only holds a reference to the open file description, which owns the locks. */
void *pm_bytelock_keep(int fd) {
	void *mapping = mmap(NULL, MAPPING_BYTES, PROT_NONE, MAP_SHARED, fd, 0);
	if (mapping == MAP_FAILED)
		return NULL;
	if (madvise(mapping, MAPPING_BYTES, MADV_DONTFORK) == 0)
		return mapping;
	int error = errno;
	munmap(mapping, MAPPING_BYTES);
	errno = error;
	return NULL;
}

void pm_bytelock_release(void *mapping) {
	munmap(mapping, MAPPING_BYTES);
}
