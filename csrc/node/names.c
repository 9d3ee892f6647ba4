/* names.c - see names.h. */
#include "node/names.h"

#include "node/values.h"

enum {
	OWN_ONLY = 0,
	ALL_PROPERTIES = 0,
	SKIP_INDICES = 1,
	KEEP_NUMBERS = 1,
	HEAP_OBJECT_TAG = 1,
	/* The words of an object. */
	MAP_WORD = 0,
	PROPERTIES_WORD = 1,
	ELEMENTS_WORD = 2,
	/* Byte offsets in a hidden class, which V8 calls a map, and the fields of its `bit_field3`. */
	TYPE_OFFSET = 12,
	BITS_OFFSET = 16,
	NAMES_SHIFT = 10,
	NAMES_MASK = 0x3ff,
	IS_DICTIONARY = 1 << 21,
	/* Results of read_hidden_class. */
	UNKNOWN = 0,
	BARE_ARRAY = 1,
	BARE_OBJECT = 2,
	/* A summary stays a small integer, which V8 does not allocate. */
	HASH_SHIFT = 11,
	HASH_MASK = 0x7ffff
};

/* The instance types of ordinary objects and of arrays. They are constants of V8, so all threads store the same. */
static _Atomic uint16_t object_type, array_type;

PM_IMPORT int v8_identity_hash(napi_value object) __asm__("_ZN2v86Object15GetIdentityHashEv");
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

/* Reads a word of an object, as the inline functions of V8's headers do. */
static uintptr_t word_of(uintptr_t tagged, size_t index) {
	uintptr_t word;
	memcpy(&word, (const char *)tagged - HEAP_OBJECT_TAG + index * sizeof word, sizeof word);
	return word;
}

/* The result is valid until V8 next allocates. */
static uintptr_t address_in(napi_value handle) {
	return *(const uintptr_t *)handle;
}

static uint32_t field_of_map(uintptr_t object, size_t offset) {
	uint32_t field;
	memcpy(&field, (const char *)word_of(object, MAP_WORD) - HEAP_OBJECT_TAG + offset, sizeof field);
	return field;
}

static uint16_t type_of(uintptr_t object) {
	return (uint16_t)field_of_map(object, TYPE_OFFSET);
}

/* `empty` is the address of the storage that all objects without elements share. */
static int32_t classify(uintptr_t object, uintptr_t empty) {
	uint32_t bits = field_of_map(object, BITS_OFFSET);
	if (bits & IS_DICTIONARY)
		return UNKNOWN;
	int32_t names = (int32_t)(bits >> NAMES_SHIFT & NAMES_MASK);
	if (type_of(object) == array_type)
		return names == 1 ? BARE_ARRAY : UNKNOWN;
	return type_of(object) == object_type && word_of(object, ELEMENTS_WORD) == empty ? BARE_OBJECT + names : UNKNOWN;
}

/* The argument must be an object. */
static napi_value read_hidden_class(napi_env env, napi_callback_info info) {
	napi_value object;
	void *empty;
	napi_get_cb_info(env, info, &(size_t){1}, &object, NULL, &empty);
	return pm_from_i32(env, classify(address_in(object), (uintptr_t)empty));
}

static napi_value summarize(napi_env env, napi_callback_info info) {
	napi_value object;
	void *empty;
	napi_get_cb_info(env, info, &(size_t){1}, &object, NULL, &empty);
	int32_t hash = v8_identity_hash(object) & HASH_MASK;
	return pm_from_i32(env, hash << HASH_SHIFT | classify(address_in(object), (uintptr_t)empty));
}

/* Only checks that reading a hidden class is safe. `loadAddon` tests the results. */
static void export_readers(napi_env env, napi_value exports, napi_value array) {
	napi_value bare, function;
	/* With direct handles, a napi_value is the tagged pointer itself. */
	if (napi_create_object(env, &bare) != NAPI_OK || ((uintptr_t)bare & HEAP_OBJECT_TAG) != 0)
		return;
	/* The empty storage is in V8's read-only space, so it never moves. With compressed pointers, these words differ. */
	uintptr_t object = address_in(bare), empty = word_of(object, ELEMENTS_WORD);
	if (word_of(object, PROPERTIES_WORD) != empty || word_of(object, MAP_WORD) % sizeof empty != HEAP_OBJECT_TAG)
		return;
	object_type = type_of(object);
	array_type = type_of(address_in(array));
	if (napi_create_function(env, NULL, 0, read_hidden_class, (void *)empty, &function) == NAPI_OK)
		napi_set_named_property(env, exports, "readHiddenClass", function);
	if (v8_identity_hash && napi_create_function(env, NULL, 0, summarize, (void *)empty, &function) == NAPI_OK)
		napi_set_named_property(env, exports, "summarize", function);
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
	export_readers(env, exports, array);
}
