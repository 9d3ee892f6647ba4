/* promises.c - see promises.h. */
#include "node/promises.h"

#include "node/values.h"

#define FULFILLED 1

PM_IMPORT int v8_promise_state(napi_value promise) __asm__("_ZN2v87Promise5StateEv");
PM_IMPORT napi_value v8_promise_result(napi_value promise) __asm__("_ZN2v87Promise6ResultEv");

static napi_value peek(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(1);
	bool is_promise = false;
	napi_is_promise(env, args[0], &is_promise);
	return is_promise && v8_promise_state(args[0]) == FULFILLED ? v8_promise_result(args[0]) : args[0];
}

void pm_export_promises(napi_env env, napi_value exports) {
	void *deferred;
	napi_value promise;
	if (!v8_promise_state || !v8_promise_result || napi_create_promise(env, &deferred, &promise) != NAPI_OK)
		return;
	bool was_pending = v8_promise_state(promise) != FULFILLED;
	napi_resolve_deferred(env, deferred, pm_from_i32(env, 7));
	if (was_pending && v8_promise_state(promise) == FULFILLED && pm_to_i32(env, v8_promise_result(promise)) == 7)
		pm_export_function(env, exports, "peek", peek);
}
