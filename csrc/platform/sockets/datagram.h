/* datagram.h - sends a message to another process's socket, such as that of a service supervisor. */
#ifndef PM_PLATFORM_DATAGRAM_H
#define PM_PLATFORM_DATAGRAM_H

#include "platform/platform.h"

/* Sends a string to a Unix datagram socket without blocking. A path that starts with @ is in the abstract namespace.
 * Returns 0, or -1 with errno. */
int pm_datagram_send(const char *path, const char *text);

#endif
