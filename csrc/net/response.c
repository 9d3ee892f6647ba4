#include "net/response.h"

#include <string.h>

static char lower(char c) {
	return c >= 'A' && c <= 'Z' ? (char)(c | 32) : c;
}

/* Compares [from, end) case-insensitively with `word`, which must be lowercase. */
static bool is_word(const char *from, const char *end, const char *word) {
	for (; from < end && *word != 0 && lower(*from) == *word; from++)
		word++;
	return from == end && *word == 0;
}

static bool is_blank(char c) {
	return c == ' ' || c == '\t';
}

static void trim(const char **from, const char **end) {
	while (*from < *end && is_blank(**from))
		++*from;
	while (*from < *end && is_blank((*end)[-1]))
		--*end;
}

bool pm_number_parse(const char *from, const char *end, uint32_t base, uint64_t *number) {
	*number = 0;
	for (const char *at = from; at < end; at++) {
		char c = lower(*at);
		uint32_t digit = c >= '0' && c <= '9'   ? (uint32_t)(c - '0')
		                 : c >= 'a' && c <= 'f' ? (uint32_t)(c - 'a') + 10
		                                        : base;
		if (digit >= base || *number > (UINT64_MAX - digit) / base)
			return false;
		*number = *number * base + digit;
	}
	return from < end;
}

/* Returns whether a comma-separated list contains `word`. */
static bool has_word(const char *from, const char *end, const char *word) {
	while (from < end) {
		const char *comma = memchr(from, ',', (size_t)(end - from)), *first = from, *last = comma == NULL ? end : comma;
		trim(&first, &last);
		if (is_word(first, last, word))
			return true;
		from = comma == NULL ? end : comma + 1;
	}
	return false;
}

static const char *parse_field(const char *from, const char *end, pm_response *response) {
	const char *colon = memchr(from, ':', (size_t)(end - from));
	if (colon == NULL || colon == from || is_blank(*from) || is_blank(colon[-1]))
		return "a header without a name";
	const char *value = colon + 1;
	trim(&value, &end);
	if (is_word(from, colon, "content-length")) {
		if (response->has_length || !pm_number_parse(value, end, 10, &response->length))
			return "an invalid Content-Length";
		response->has_length = true;
	} else if (is_word(from, colon, "transfer-encoding")) {
		if (response->chunked || !is_word(value, end, "chunked"))
			return "an unknown Transfer-Encoding";
		response->chunked = true;
	} else if (is_word(from, colon, "connection")) {
		response->closes |= has_word(value, end, "close");
	}
	return NULL;
}

/* Parses a status line such as "HTTP/1.1 200 OK". */
static bool parse_status(const char *from, const char *end, pm_response *response) {
	static const char version[] = "HTTP/1.";
	const uint64_t at = sizeof version - 1; /* offset of the minor version digit */
	uint64_t status;
	if ((uint64_t)(end - from) < at + 5 || memcmp(from, version, at) != 0 || from[at + 1] != ' ')
		return false;
	if ((from[at] != '0' && from[at] != '1') || !pm_number_parse(from + at + 2, from + at + 5, 10, &status))
		return false;
	response->status = (uint32_t)status;
	response->closes = from[at] == '0';
	return status >= 100 && (from + at + 5 == end || from[at + 5] == ' ');
}

const char *pm_response_parse(const char *head, uint64_t bytes, pm_response *response) {
	const char *end = head + bytes, *line = head;
	*response = (pm_response){.status = 0};
	while (line < end) {
		const char *next = memmem(line, (size_t)(end - line), "\r\n", 2), *problem = NULL;
		if (next == NULL)
			return "an unterminated line";
		if (line == head)
			problem = parse_status(line, next, response) ? NULL : "no HTTP/1.1 status line";
		else if (next > line)
			problem = parse_field(line, next, response);
		if (problem != NULL)
			return problem;
		line = next + 2;
	}
	if (response->has_length && response->chunked)
		return "both Content-Length and Transfer-Encoding";
	/* 204 and 304 responses never have a body. */
	if (response->status == 204 || response->status == 304) {
		response->chunked = false;
		response->has_length = true;
		response->length = 0;
	}
	return response->status == 0 ? "no status" : NULL;
}
