/* names.c - see names.h. */
#include "node/names.h"

#include "node/values.h"

enum {
	OWN_ONLY = 0,
	ALL_PROPERTIES = 0,
	SKIP_INDICES = 1,
	KEEP_NUMBERS = 1,
	HEAP_OBJECT_TAG = 1,
	SAMPLES = 6 /* one for each kind of fast elements */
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

/* Returns an object's hidden class, which is its first word. The inline functions of V8's headers read it like this. */
static uintptr_t map_of(napi_value object) {
	uintptr_t map;
	memcpy(&map, *(const char *const *)object - HEAP_OBJECT_TAG, sizeof map);
	return map;
}

/* All arguments must be objects. A collection may move hidden classes, so those of the samples are read each time. */
static napi_value has_class_of(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(1 + SAMPLES);
	bool found = false;
	for (int i = 1; i <= SAMPLES; i++)
		found |= map_of(args[i]) == map_of(args[0]);
	return found ? args[0] : NULL;
}

/* `named` is an array with a named property. */
static bool can_read_maps(napi_env env, napi_value named) {
	napi_value bare[2];
	/* With direct handles, a napi_value is the tagged pointer itself. */
	if (((uintptr_t)named & HEAP_OBJECT_TAG) != 0 || napi_create_array(env, &bare[0]) != NAPI_OK ||
	    napi_create_array(env, &bare[1]) != NAPI_OK)
		return false;
	for (int i = 0; i < 2; i++)
		napi_set_element(env, bare[i], 0, bare[i]);
	return map_of(bare[0]) == map_of(bare[1]) && map_of(bare[0]) != map_of(named);
}

void pm_export_names(napi_env env, napi_value exports) {
	napi_value array;
	if (!v8_current_isolate || !v8_current_context || !v8_property_names || napi_create_array(env, &array) != NAPI_OK)
		return;
	napi_set_element(env, array, 0, array);
	napi_set_named_property(env, array, "name", array);
	/* Expect two properties: "name" and "length". */
	if (count(env, array) == 2)
		pm_export_function(env, exports, "countNames", count_names);
	if (can_read_maps(env, array))
		pm_export_function(env, exports, "hasClassOf", has_class_of);
}
