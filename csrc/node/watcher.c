/* watcher.c - see watcher.h. The modules of Node.js cannot read a Unix datagram socket. */
#include "node/watcher.h"

#include <stdlib.h>

#include "node/values.h"
#include "platform/files/file.h"
#include "platform/sockets/wake_socket.h"

typedef struct watcher {
	napi_env env;
	napi_ref callback;
	void *cleanup_hook;
	uv_handle *poll; /* NULL once it is being closed */
	int fd;
	uint32_t owners; /* libuv and JavaScript, which end in either order */
} watcher;

uv_loop *pm_event_loop(napi_env env) {
	uv_loop *loop = NULL;
	if (uv_poll_init && uv_version_string && strncmp(uv_version_string(), "1.", 2) == 0)
		napi_get_uv_event_loop(env, &loop);
	return loop;
}

static void drop_owner(napi_env env, void *data, void *hint) {
	(void)env, (void)hint;
	watcher *self = data;
	if (--self->owners == 0)
		free(self);
}

static void on_closed(uv_handle *poll) {
	watcher *self = poll->data;
	free(poll);
	napi_delete_reference(self->env, self->callback);
	napi_remove_async_cleanup_hook(self->cleanup_hook);
	drop_owner(NULL, self, NULL);
}

static void stop(watcher *self, bool closes) {
	if (self->poll == NULL)
		return;
	uv_close(self->poll, on_closed);
	self->poll = NULL;
	if (closes)
		pm_fd_close(self->fd);
}

/* Node.js aborts if a handle is still open when its thread ends. */
static void on_thread_end(void *cleanup_hook, void *self) {
	(void)cleanup_hook;
	stop(self, true);
}

static void on_ready(uv_handle *poll, int status, int events) {
	(void)events;
	watcher *self = poll->data;
	napi_env env = self->env;
	bool is_readable = status == 0 && pm_wake_socket_drain(self->fd);
	if (!is_readable)
		stop(self, false);
	void *scope;
	napi_value callback, argument, error;
	bool has_thrown = false;
	napi_open_handle_scope(env, &scope);
	napi_get_reference_value(env, self->callback, &callback);
	napi_get_boolean(env, is_readable, &argument);
	napi_make_callback(env, NULL, callback, callback, 1, &argument, NULL);
	napi_is_exception_pending(env, &has_thrown);
	if (has_thrown && napi_get_and_clear_last_exception(env, &error) == NAPI_OK)
		napi_fatal_exception(env, error);
	napi_close_handle_scope(env, scope);
}

static napi_value watch(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(2);
	uv_loop *loop = pm_event_loop(env);
	if (loop == NULL)
		return pm_null(env);
	int fd = pm_to_i32(env, args[0]);
	watcher *self = malloc(sizeof *self);
	uv_handle *poll = malloc(uv_handle_size(UV_POLL));
	if (self == NULL || poll == NULL || uv_poll_init(loop, poll, fd) != 0) {
		free(self);
		free(poll);
		return pm_null(env);
	}
	*self = (watcher){.env = env, .poll = poll, .fd = fd, .owners = 2};
	poll->data = self;
	napi_value external = NULL;
	napi_create_reference(env, args[1], 1, &self->callback);
	napi_add_async_cleanup_hook(env, on_thread_end, self, &self->cleanup_hook);
	napi_create_external(env, self, drop_owner, NULL, &external);
	uv_poll_start(poll, UV_READABLE, on_ready);
	return external;
}

static watcher *watcher_of(napi_env env, napi_value external) {
	void *self = NULL;
	napi_get_value_external(env, external, &self);
	return self;
}

static napi_value set_referenced(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(2);
	const watcher *self = watcher_of(env, args[0]);
	if (self != NULL && self->poll != NULL)
		(pm_to_i32(env, args[1]) ? uv_ref : uv_unref)(self->poll);
	return NULL;
}

static napi_value unwatch(napi_env env, napi_callback_info info) {
	PM_ARGUMENTS(2);
	watcher *self = watcher_of(env, args[0]);
	if (self != NULL)
		stop(self, pm_to_i32(env, args[1]));
	return NULL;
}

void pm_export_watcher(napi_env env, napi_value exports) {
	pm_export_function(env, exports, "watch", watch);
	pm_export_function(env, exports, "setReferenced", set_referenced);
	pm_export_function(env, exports, "unwatch", unwatch);
}
