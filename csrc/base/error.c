#include "base/error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "platform/memory/memory.h"

static _Thread_local char detail[512];
static _Thread_local int32_t cause;
_Thread_local bool pm_timeout_unread;

int32_t pm_fail(int32_t code, const char *format, ...) {
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(detail, sizeof detail, format, arguments);
	va_end(arguments);
	return pm_caused_by(0, code);
}

int32_t pm_caused_by(int32_t number, int32_t code) {
	cause = number;
	return code;
}

int32_t pm_fail_errno(const char *what) {
	int number = errno;
	int32_t code = PLASMID_E_SYSTEM;
	if (number == ENOSPC || number == EDQUOT)
		code = PLASMID_E_NO_SPACE;
	if (number == ENOMEM)
		code = PLASMID_E_NO_MEMORY;
	const char *advice = number == ENOMEM && pm_memory_limited()
	                         ? ". A store needs three times its capacity in address space: raise any limit of ulimit -v, "
	                           "or create the store with a smaller capacity"
	                         : "";
	return pm_caused_by(number, pm_fail(code, "%s failed: %s (errno %d)%s", what, strerror(number), number, advice));
}

PLASMID_API int32_t plasmid_cause(void) {
	return cause;
}

PLASMID_API const char *plasmid_detail(void) {
	pm_timeout_unread = false;
	return detail;
}

PLASMID_API const char *plasmid_error_name(int32_t code) {
	switch (code) {
#define X(name, value, message) \
	case value:                   \
		return #name;
		PLASMID_ERRORS(X)
#undef X
	default:
		return "";
	}
}

PLASMID_API const char *plasmid_error_message(int32_t code) {
	switch (code) {
#define X(name, value, message) \
	case value:                   \
		return message;
		PLASMID_ERRORS(X)
#undef X
	default:
		return "";
	}
}
