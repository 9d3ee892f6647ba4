/* A link-time stub for glibc's dynamic loader: see scripts/release/prebuild.ts. */
__attribute__((visibility("default"))) void *__tls_get_addr(void *index) {
	return index;
}

#ifdef __aarch64__
/* On arm64, glibc's loader also defines this variable, which the stack protector reads. */
__attribute__((visibility("default"))) void *__stack_chk_guard;
#endif
