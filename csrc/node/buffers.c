/* buffers.c - see buffers.h.
 *
 * Node-API runs the finalizer of a buffer in a later turn of the event loop, even if the buffer was detached. A
 * synchronous loop would therefore fill the store. V8 itself drops a backing store as soon as it is released, so this
 * file also calls V8's C++ functions. */
#include "node/buffers.h"

#include <stdlib.h>

#include "node/values.h"
#include "platform/time/clock.h"

#define SWEEP_POLL_NS 20000u

typedef void deallocator(void *bytes, void *context);

/* libstdc++'s control block of a std::shared_ptr<v8::BackingStore>, followed by our own fields. */
typedef struct owner {
	const struct owner_methods *methods;
	int32_t uses, weak_uses;
	void *backing_store;
	void *bytes;
	deallocator *deallocate; /* may be NULL */
	void *context;
} owner;

typedef struct owner_methods {
	void (*destructors[2])(owner *); /* only the two methods below would call these */
	void (*dispose)(owner *);        /* `uses` has reached 0 */
	void (*destroy)(owner *);        /* `weak_uses` has reached 0 */
} owner_methods;

typedef struct shared_ptr {
	void *pointer;
	owner *control;
} shared_ptr;

/* C++ returns its smart pointers through a hidden pointer. C does that only for a struct of more than two words. */
typedef struct unique_ptr {
	void *pointer;
	void *unused[2];
} unique_ptr;

typedef struct returned_shared_ptr {
	shared_ptr value;
	void *unused;
} returned_shared_ptr;

PM_IMPORT unique_ptr v8_new_backing_store(void *bytes, size_t length, void (*deleter)(void *, size_t, void *),
                                          void *data) __asm__("_ZN2v811ArrayBuffer15NewBackingStoreEPvmPFvS1_mS1_ES1_");
PM_IMPORT napi_value v8_new_array_buffer(void *isolate, shared_ptr *backing_store) __asm__(
		"_ZN2v811ArrayBuffer3NewEPNS_7IsolateESt10shared_ptrINS_12BackingStoreEE");
PM_IMPORT returned_shared_ptr v8_get_backing_store(napi_value buffer) __asm__("_ZN2v811ArrayBuffer15GetBackingStoreEv");
PM_IMPORT void v8_destroy_backing_store(void *backing_store) __asm__("_ZN2v812BackingStoreD1Ev");
/* V8 does not count the bytes of a buffer with this deleter. Otherwise every 64 MiB start a full collection. */
PM_IMPORT void v8_empty_deleter(void *, size_t, void *) __asm__("_ZN2v812BackingStore12EmptyDeleterEPvmS1_");
PM_IMPORT void cxx_delete(void *memory) __asm__("_ZdlPv");

/* The memory of the buffers of handles, which have the address 0. Nothing writes to it, but util.inspect reads it. */
static uint8_t zeros[1u << 16];

static void deallocate(const owner *self) {
	if (self->deallocate != NULL)
		self->deallocate(self->bytes, self->context);
}

static void counted_deleter(void *bytes, size_t length, void *data) {
	(void)bytes, (void)length, (void)data;
}

static void dispose(owner *self) {
	v8_destroy_backing_store(self->backing_store);
	cxx_delete(self->backing_store);
	deallocate(self);
}

static void destroy(owner *self) {
	free(self);
}

static const owner_methods methods = {.dispose = dispose, .destroy = destroy};

static owner *new_owner(void *bytes, void *context, deallocator *function) {
	owner *self = malloc(sizeof *self);
	if (self != NULL)
		*self = (owner){&methods, 1, 1, NULL, bytes == NULL ? zeros : bytes, function, context};
	return self;
}

static napi_value wrap_in_v8(owner *self, size_t length, bool is_counted) {
	void (*deleter)(void *, size_t, void *) = is_counted || !v8_empty_deleter ? counted_deleter : v8_empty_deleter;
	self->backing_store = v8_new_backing_store(self->bytes, length, deleter, NULL).pointer;
	shared_ptr argument = {self->backing_store, self};
	napi_value buffer = v8_new_array_buffer(v8_current_isolate(), &argument);
	/* The caller destroys an argument. Unless V8 has moved it, V8 has a copy, so this is not the last use. */
	if (argument.control != NULL)
		__atomic_fetch_sub(&self->uses, 1, __ATOMIC_ACQ_REL);
	return buffer;
}

static void drop_weak_use(owner *self) {
	if (__atomic_sub_fetch(&self->weak_uses, 1, __ATOMIC_ACQ_REL) == 0)
		self->methods->destroy(self);
}

/* The destructor of a std::shared_ptr. The control block may be V8's, which has only the first three fields. */
static void drop_use(void *bytes, void *control) {
	(void)bytes;
	owner *self = control;
	if (__atomic_sub_fetch(&self->uses, 1, __ATOMIC_ACQ_REL) != 0)
		return;
	self->methods->dispose(self);
	drop_weak_use(self);
}

/* Returns a buffer over a part of another, which keeps the other's backing store alive. */
static napi_value part_of(napi_env env, napi_value buffer, size_t offset, size_t length) {
	void *bytes = NULL;
	napi_get_arraybuffer_info(env, buffer, &bytes, NULL);
	owner *self = new_owner((uint8_t *)bytes + offset, NULL, drop_use);
	if (self == NULL)
		return pm_throw_no_memory(env);
	self->context = v8_get_backing_store(buffer).value.control;
	return wrap_in_v8(self, length, false);
}

static napi_value sub_buffer(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(3);
	return part_of(env, args[0], (size_t)pm_to_f64(env, args[1]), (size_t)pm_to_f64(env, args[2]));
}

static void finalize(napi_env env, void *bytes, void *data) {
	(void)env, (void)bytes;
	deallocate(data);
	free(data);
}

/* The first arguments of both functions: address, length, context, and the address of a deallocator or 0. */
static owner *owner_of(napi_env env, const napi_value *args) {
	return new_owner(pm_to_ptr(env, args[0]), pm_to_ptr(env, args[2]), (deallocator *)pm_to_ptr(env, args[3]));
}

static napi_value prompt_buffer(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(5);
	owner *self = owner_of(env, args);
	if (self == NULL)
		return pm_throw_no_memory(env);
	return wrap_in_v8(self, (size_t)pm_to_f64(env, args[1]), pm_to_i32(env, args[4]));
}

static napi_value deferred_buffer(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(4);
	napi_value buffer = NULL;
	owner *self = owner_of(env, args);
	if (self == NULL)
		return pm_throw_no_memory(env);
	/* This fails only in a thread that is being terminated, and Node.js may then have run the finalizer. */
	napi_create_external_arraybuffer(env, self->bytes, (size_t)pm_to_f64(env, args[1]), finalize, self, &buffer);
	return buffer;
}

/* Creates a buffer that is garbage at once. A weak use keeps its control block for await_release. */
static napi_value create_garbage(napi_env env, napi_callback_info info) {
	(void)info;
	owner *self = new_owner(NULL, NULL, NULL);
	if (self == NULL)
		return pm_throw_no_memory(env);
	self->weak_uses++;
	wrap_in_v8(self, 1, false);
	return pm_from_ptr(env, self);
}

static napi_value await_release(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(2);
	owner *self = pm_to_ptr(env, args[0]);
	const uint64_t deadline_ms = pm_monotonic_ms() + pm_to_u32(env, args[1]);
	while (__atomic_load_n(&self->uses, __ATOMIC_ACQUIRE) != 0 && pm_monotonic_ms() < deadline_ms)
		pm_sleep_ns(SWEEP_POLL_NS);
	const bool is_released = __atomic_load_n(&self->uses, __ATOMIC_ACQUIRE) == 0;
	drop_weak_use(self);
	return pm_from_i32(env, is_released);
}

static void count_call(void *bytes, void *count) {
	(void)bytes;
	++*(uint32_t *)count;
}

/* Tests that V8 creates a buffer over the given memory, and releases it once that and a part of it are detached. */
static bool v8_buffers_work(napi_env env) {
	/* Not on the stack, because a V8 that fails the test may call the deallocator later. */
	static _Thread_local uint32_t calls;
	if (!v8_current_isolate || !v8_new_backing_store || !v8_new_array_buffer || !v8_get_backing_store ||
	    !v8_destroy_backing_store || !cxx_delete)
		return false;
	owner *self = new_owner(zeros, &calls, count_call);
	if (self == NULL)
		return false;
	calls = 0;
	const napi_value first = wrap_in_v8(self, 8, false), buffers[] = {first, part_of(env, first, 0, 8)};
	for (size_t i = 0; i < 2; i++) {
		void *bytes = NULL;
		size_t length = 0;
		napi_get_arraybuffer_info(env, buffers[i], &bytes, &length);
		if (bytes != zeros || length != 8 || calls != 0 || napi_detach_arraybuffer(env, buffers[i]) != NAPI_OK)
			return false;
	}
	return calls == 1;
}

void pm_export_buffers(napi_env env, napi_value exports) {
	pm_export_function(env, exports, "deferredBuffer", deferred_buffer);
	if (!v8_buffers_work(env))
		return;
	pm_export_function(env, exports, "promptBuffer", prompt_buffer);
	pm_export_function(env, exports, "subBuffer", sub_buffer);
	pm_export_function(env, exports, "createGarbage", create_garbage);
	pm_export_function(env, exports, "awaitRelease", await_release);
}
