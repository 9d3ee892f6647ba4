/* response.h - parses the head of an HTTP/1.1 response for its status and body framing. */
#ifndef PM_NET_RESPONSE_H
#define PM_NET_RESPONSE_H

#include <stdbool.h>
#include <stdint.h>

typedef struct pm_response {
	uint64_t length; /* Content-Length, if has_length */
	uint32_t status;
	bool has_length;
	bool chunked; /* Transfer-Encoding: chunked */
	bool closes;  /* the server closes the connection after the body */
} pm_response;

/* Parses a response head, including its final blank line. Returns NULL, or a description of the problem. Ambiguous
 * heads, such as one with two lengths, are rejected. */
const char *pm_response_parse(const char *head, uint64_t bytes, pm_response *response);

/* Parses [from, end) as a number in `base` (10 or 16). Returns false if it is empty, has an invalid digit or
 * overflows. */
bool pm_number_parse(const char *from, const char *end, uint32_t base, uint64_t *number);

#endif
