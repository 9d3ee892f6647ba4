#include "platform/memory/page.h"

#include <unistd.h>

uint64_t pm_page_bytes(void) {
	return (uint64_t)getpagesize();
}
