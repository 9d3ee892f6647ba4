/* names.c - see names.h. */
#include "node/names.h"

#include "node/values.h"

enum {
	OWN_ONLY = 0,
	ALL_PROPERTIES = 0,
	SKIP_INDICES = 1,
	KEEP_NUMBERS = 1
};

PM_IMPORT void *v8_current_context(void *isolate) __asm__("_ZN2v87Isolate17GetCurrentContextEv");
PM_IMPORT napi_value v8_property_names(
		napi_value object, void *context, int mode, int filter, int indices,
		int conversion) __asm__("_ZN2v86Object16GetPropertyNamesENS_5LocalINS_7ContextEEENS_17KeyCollectionModeENS_"
                            "14PropertyFilterENS_11IndexFilterENS_17KeyConversionModeE");

/* Returns -1 if V8 fails. `object` must be an object. */
static int32_t count(napi_env env, napi_value object) {
	void *context = v8_current_context(v8_current_isolate());
	napi_value names = v8_property_names(object, context, OWN_ONLY, ALL_PROPERTIES, SKIP_INDICES, KEEP_NUMBERS);
	uint32_t length;
	return names != NULL && napi_get_array_length(env, names, &length) == NAPI_OK ? (int32_t)length : -1;
}

static napi_value count_names(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(1);
	return pm_from_i32(env, count(env, args[0]));
}

void pm_export_names(napi_env env, napi_value exports) {
	napi_value array;
	if (!v8_current_isolate || !v8_current_context || !v8_property_names || napi_create_array(env, &array) != NAPI_OK)
		return;
	napi_set_element(env, array, 0, array);
	napi_set_named_property(env, array, "name", array);
	/* The other name is "length". */
	if (count(env, array) == 2)
		pm_export_function(env, exports, "countNames", count_names);
}
