/* A link-time stub for glibc's dynamic loader: see scripts/release/prebuild.ts. */
__attribute__((visibility("default"))) void *__tls_get_addr(void *index) {
	return index;
}

#ifdef __aarch64__
/* Read by the stack protector. */
__attribute__((visibility("default"))) void *__stack_chk_guard;
#endif
