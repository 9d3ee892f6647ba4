/* ffi.c - the native half of bun-ffi.ts. */
#include <dlfcn.h>

#include "node/values.h"

/* Arguments: the names of a library and of a function, each with a NUL, and three integers or addresses. */
static napi_value call(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(5);
	uint64_t words[3];
	for (int i = 0; i < 3; i++) {
		void *address = pm_to_ptr(env, args[2 + i]);
		words[i] = address != NULL ? (uintptr_t)address : pm_to_u64(env, args[2 + i]);
	}
	void *library = dlopen(pm_to_ptr(env, args[0]), RTLD_NOW);
	int64_t (*function)(uint64_t, uint64_t, uint64_t) = dlsym(library, pm_to_ptr(env, args[1]));
	return pm_from_f64(env, (double)function(words[0], words[1], words[2]));
}

static napi_value address_of(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(1);
	return pm_from_ptr(env, pm_to_ptr(env, args[0]));
}

napi_value napi_register_module_v1(napi_env env, napi_value exports) {
	pm_export_function(env, exports, "call", call);
	pm_export_function(env, exports, "addressOf", address_of);
	return exports;
}
