/* slow-addon.c - a native package that works on a typed array on another thread, a while after it was called, as image libraries do. It keeps
 * a reference to the array meanwhile, as every such package must. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* The part of node_api.h that is used here. */
typedef struct napi_env__ *napi_env;
typedef struct napi_value__ *napi_value;
typedef struct napi_ref__ *napi_ref;
typedef struct napi_deferred__ *napi_deferred;
typedef struct napi_async_work__ *napi_async_work;
typedef struct napi_callback_info__ *napi_callback_info;
typedef napi_value (*napi_callback)(napi_env, napi_callback_info);
int napi_get_cb_info(napi_env, napi_callback_info, size_t *, napi_value *, napi_value *, void **);
int napi_get_typedarray_info(napi_env, napi_value, int *, size_t *, void **, napi_value *, size_t *);
int napi_get_value_uint32(napi_env, napi_value, uint32_t *);
int napi_create_uint32(napi_env, uint32_t, napi_value *);
int napi_create_string_utf8(napi_env, const char *, size_t, napi_value *);
int napi_create_reference(napi_env, napi_value, uint32_t, napi_ref *);
int napi_delete_reference(napi_env, napi_ref);
int napi_create_promise(napi_env, napi_deferred *, napi_value *);
int napi_resolve_deferred(napi_env, napi_deferred, napi_value);
int napi_create_async_work(napi_env, napi_value, napi_value, void (*)(napi_env, void *),
                           void (*)(napi_env, int, void *), void *, napi_async_work *);
int napi_queue_async_work(napi_env, napi_async_work);
int napi_delete_async_work(napi_env, napi_async_work);
int napi_create_function(napi_env, const char *, size_t, napi_callback, void *, napi_value *);
int napi_create_buffer_copy(napi_env, size_t, const void *, void **, napi_value *);
int napi_set_named_property(napi_env, napi_value, const char *, napi_value);

typedef struct job {
	uint8_t *bytes;
	size_t length;
	uint32_t value, delay_ms, different;
	int writes;
	napi_ref array;
	napi_deferred done;
	napi_async_work work;
} job;

static void execute(napi_env env, void *data) {
	(void)env;
	job *it = data;
	const struct timespec delay = {.tv_sec = it->delay_ms / 1000, .tv_nsec = it->delay_ms % 1000 * 1000000L};
	nanosleep(&delay, NULL);
	if (it->writes)
		memset(it->bytes, (int)it->value, it->length);
	for (size_t i = 0; i < it->length; i++)
		it->different += it->bytes[i] != (uint8_t)it->value;
}

static void complete(napi_env env, int status, void *data) {
	(void)status;
	job *it = data;
	napi_value different;
	napi_create_uint32(env, it->different, &different);
	napi_resolve_deferred(env, it->done, different);
	napi_delete_reference(env, it->array);
	napi_delete_async_work(env, it->work);
	free(it);
}

/* (array, value, delayMs): a promise of how many bytes are not `value`. */
static napi_value start(napi_env env, napi_callback_info info, int writes) {
	napi_value arguments[3], name, promise;
	size_t count = 3;
	job *it = calloc(1, sizeof *it);
	it->writes = writes;
	napi_get_cb_info(env, info, &count, arguments, NULL, NULL);
	napi_get_typedarray_info(env, arguments[0], NULL, &it->length, (void **)&it->bytes, NULL, NULL);
	napi_get_value_uint32(env, arguments[1], &it->value);
	napi_get_value_uint32(env, arguments[2], &it->delay_ms);
	napi_create_reference(env, arguments[0], 1, &it->array);
	napi_create_promise(env, &it->done, &promise);
	napi_create_string_utf8(env, "slow", 4, &name);
	napi_create_async_work(env, NULL, name, execute, complete, it, &it->work);
	napi_queue_async_work(env, it->work);
	return promise;
}

static napi_value read_later(napi_env env, napi_callback_info info) {
	return start(env, info, 0);
}

static napi_value write_later(napi_env env, napi_callback_info info) {
	return start(env, info, 1);
}

static napi_value finish_holding(napi_env env, napi_callback_info info) {
	void *data;
	napi_value copy;
	napi_get_cb_info(env, info, NULL, NULL, NULL, &data);
	job *it = data;
	napi_create_buffer_copy(env, it->length, it->bytes, NULL, &copy);
	napi_delete_reference(env, it->array);
	free(it);
	return copy;
}

/* (array): a job in a backlog. Returns a function to call once, which returns the bytes at the array's address. */
static napi_value hold(napi_env env, napi_callback_info info) {
	napi_value array, finish;
	size_t count = 1;
	job *it = calloc(1, sizeof *it);
	napi_get_cb_info(env, info, &count, &array, NULL, NULL);
	napi_get_typedarray_info(env, array, NULL, &it->length, (void **)&it->bytes, NULL, NULL);
	napi_create_reference(env, array, 1, &it->array);
	napi_create_function(env, "finish", 6, finish_holding, it, &finish);
	return finish;
}

__attribute__((visibility("default"))) napi_value napi_register_module_v1(napi_env env, napi_value exports) {
	napi_value read, write, holder;
	napi_create_function(env, "read", 4, read_later, NULL, &read);
	napi_create_function(env, "write", 5, write_later, NULL, &write);
	napi_set_named_property(env, exports, "read", read);
	napi_set_named_property(env, exports, "write", write);
	napi_create_function(env, "hold", 4, hold, NULL, &holder);
	napi_set_named_property(env, exports, "hold", holder);
	return exports;
}
