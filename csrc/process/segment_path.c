#include "process/segment.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"

#define SUFFIX ".plasmid"

static bool name_allowed(const char *name) {
	size_t length = strlen(name);
	if (length == 0 || length > 200 || name[0] == '/' || name[length - 1] == '/')
		return false;
	for (const char *part = name; part != NULL; part = strchr(part, '/') != NULL ? strchr(part, '/') + 1 : NULL)
		if (part[0] == '.' && part[1] == '.' && (part[2] == '/' || part[2] == 0))
			return false;
	return true;
}

/* Builds a file name by percent-encoding all bytes of `name` except letters, digits, '-', '_' and '.'. With `raw`,
 * non-ASCII bytes are not encoded either. */
static void encode_name(const char *name, bool raw, char *to) {
	for (const unsigned char *c = (const unsigned char *)name; *c != 0; c++) {
		bool plain = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') || (*c >= '0' && *c <= '9') ||
		             strchr("-_.", *c) != NULL || (raw && *c >= 0x80);
		to += plain ? sprintf(to, "%c", *c) : sprintf(to, "%%%02X", *c);
	}
	strcpy(to, SUFFIX);
}

/* Non-ASCII bytes in the name are percent-encoded unless that makes the file name too long. The choice depends only on
 * the name, so each store name maps to exactly one file name. */
int32_t pm_segment_path(const char *directory, const char *name, char **path) {
	if (!name_allowed(name))
		return pm_fail(PLASMID_E_BAD_NAME,
		               "a store name must be 1 to 200 bytes long, with no '/' at either end and no '..'");
	size_t begin = strlen(directory) + 1;
	char *text = malloc(begin + 3 * strlen(name) + sizeof SUFFIX);
	if (text == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "out of memory while building a path");
	sprintf(text, "%s/", directory);
	encode_name(name, false, text + begin);
	if (strlen(text + begin) > NAME_MAX)
		encode_name(name, true, text + begin);
	size_t bytes = strlen(text + begin);
	if (bytes <= NAME_MAX) {
		*path = text;
		return 0;
	}
	free(text);
	return pm_fail(PLASMID_E_BAD_NAME,
	               "the store's name is %zu bytes long as a file name, and the limit is %u; '/', '%%', spaces and other "
	               "punctuation take three bytes each: use a shorter name or less punctuation",
	               bytes, (unsigned)NAME_MAX);
}
