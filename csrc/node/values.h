/* values.h - converts arguments and results as bun:ffi does. Each function's suffix is a type name of bun:ffi. */
#ifndef PM_NODE_VALUES_H
#define PM_NODE_VALUES_H

#include <string.h>

#include "node/host.h"

/* Declares `args`. Arguments that the caller has omitted are undefined. */
#define PM_ARGUMENTS(count) \
	napi_value args[count];   \
	napi_get_cb_info(env, info, &(size_t){count}, args, NULL, NULL)

static inline double pm_to_f64(napi_env env, napi_value value) {
	double number;
	bool flag;
	if (napi_get_value_double(env, value, &number) == NAPI_OK)
		return number;
	return napi_get_value_bool(env, value, &flag) == NAPI_OK && flag;
}

static inline int32_t pm_to_i32(napi_env env, napi_value value) {
	int32_t number;
	return napi_get_value_int32(env, value, &number) == NAPI_OK ? number : (int32_t)pm_to_f64(env, value);
}

static inline uint32_t pm_to_u32(napi_env env, napi_value value) {
	return (uint32_t)pm_to_i32(env, value);
}

static inline uint64_t pm_to_u64(napi_env env, napi_value value) {
	uint64_t big;
	bool lossless;
	if (napi_get_value_bigint_uint64(env, value, &big, &lossless) == NAPI_OK)
		return big;
	double number = pm_to_f64(env, value);
	return number >= 0x1p64 ? UINT64_MAX : number > 0 ? (uint64_t)number : 0;
}

/* Accepts an address, a typed array, an ArrayBuffer or null. V8 moves a small array out of its heap for this. */
static inline void *pm_to_ptr(napi_env env, napi_value value) {
	double address;
	void *data = NULL;
	if (napi_get_value_double(env, value, &address) == NAPI_OK)
		return (void *)(uintptr_t)address;
	if (napi_get_typedarray_info(env, value, NULL, NULL, &data, NULL, NULL) != NAPI_OK)
		napi_get_arraybuffer_info(env, value, &data, NULL);
	return data;
}

static inline napi_value pm_from_i32(napi_env env, int32_t number) {
	napi_value value = NULL;
	napi_create_int32(env, number, &value);
	return value;
}

static inline napi_value pm_from_i64(napi_env env, int64_t number) {
	napi_value value = NULL;
	napi_create_bigint_int64(env, number, &value);
	return value;
}

static inline napi_value pm_from_f64(napi_env env, double number) {
	napi_value value = NULL;
	napi_create_double(env, number, &value);
	return value;
}

static inline napi_value pm_null(napi_env env) {
	napi_value value = NULL;
	napi_get_null(env, &value);
	return value;
}

static inline napi_value pm_from_address(napi_env env, uintptr_t address) {
	return address == 0 ? pm_null(env) : pm_from_f64(env, (double)address);
}

/* A macro, because the core returns some addresses as integers. */
#define pm_from_ptr(env, pointer) pm_from_address(env, (uintptr_t)(pointer))

static inline napi_value pm_from_cstring(napi_env env, const char *text) {
	napi_value value = NULL;
	napi_create_string_utf8(env, text == NULL ? "" : text, text == NULL ? 0 : strlen(text), &value);
	return value;
}

/* A result of NULL is undefined. */
#define pm_from_void(env, call) ((void)(env), (call), (napi_value)NULL)

static inline napi_value pm_throw_no_memory(napi_env env) {
	napi_throw_range_error(env, NULL, "out of memory");
	return NULL;
}

static inline void pm_export_function(napi_env env, napi_value object, const char *name, napi_callback call) {
	napi_value function;
	if (napi_create_function(env, name, strlen(name), call, NULL, &function) == NAPI_OK)
		napi_set_named_property(env, object, name, function);
}

#endif
