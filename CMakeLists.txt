cmake_minimum_required(VERSION 3.21)
project(plasmid LANGUAGES C)

option(PLASMID_DEBUG_CHECK "Check the whole segment after every operation" OFF)
set(PLASMID_SANITIZE "" CACHE STRING "Value of -fsanitize= for the core and its tests")

set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# Each progress message starts a cmake process.
set_property(GLOBAL PROPERTY RULE_MESSAGES OFF)

# No -DNDEBUG in any of them: the core's assertions guard other processes' data too.
# The stack protector and the linker's flags below match src/native/compile.ts.
# Line tables (-g1) are enough for profiles and backtraces; full debug information makes the build take half as long again.
set(CMAKE_C_FLAGS_RELEASE "-O2 -g1 -fstack-protector-strong")
set(CMAKE_C_FLAGS_DEBUG "-O1 -g -fno-omit-frame-pointer")

find_package(Threads REQUIRED)

add_compile_options(-Wall -Wextra -Wshadow -Wstrict-prototypes -Wvla -Werror -fno-plt)
# Locals that an unwind clobbers are never read afterwards: see PM_UNWIND_POINT in csrc/segment/lock/lock.h.
add_compile_options($<$<C_COMPILER_ID:GNU>:-Wno-clobbered>)
add_compile_definitions(_GNU_SOURCE)
if(PLASMID_DEBUG_CHECK)
  add_compile_definitions(PLASMID_DEBUG_CHECK=1)
endif()
if(PLASMID_SANITIZE)
  # Sanitizer reports need only line tables, which compile much faster than full debug information.
  add_compile_options(-fsanitize=${PLASMID_SANITIZE} -fno-sanitize-recover=all -g1)
  add_link_options(-fsanitize=${PLASMID_SANITIZE})
  # GCC warns about every fence, because its thread sanitizer models only atomics.
  if(PLASMID_SANITIZE STREQUAL "thread" AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-Wno-tsan)
  endif()
endif()

# A file added to csrc/, spec/csrc/ or perf/native/programs/ is picked up automatically.
file(GLOB_RECURSE core_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/csrc/*.c)
# These replace the rest of platform/ in the WebAssembly build: see scripts/build/memory-core.ts.
list(FILTER core_sources EXCLUDE REGEX "/csrc/platform/wasm/")
file(GLOB_RECURSE test_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/spec/csrc/*.c)
file(GLOB perf_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/perf/native/programs/*.c)
if(NOT core_sources)
  message(WARNING "csrc/ holds no C file: there is nothing to build")
  return()
endif()

# The library and the tests share one set of objects. Hidden visibility affects only the dynamic symbol
# table, so a test that links the archive can call any pm_ function, and pulls in only what it uses.
add_library(plasmid_core STATIC ${core_sources})
target_include_directories(plasmid_core PUBLIC csrc csrc/include)
target_link_libraries(plasmid_core PUBLIC Threads::Threads)
set_target_properties(plasmid_core PROPERTIES C_VISIBILITY_PRESET hidden)

add_library(plasmid SHARED $<TARGET_OBJECTS:plasmid_core>)
target_link_libraries(plasmid PRIVATE Threads::Threads)
set_target_properties(plasmid PROPERTIES LINKER_LANGUAGE C)
target_link_options(plasmid PRIVATE -Wl,--no-undefined -Wl,-z,now,-z,relro,-z,noexecstack,-z,nodelete)

# The default build is the library alone. Every test program belongs to one of these groups, which is both a build target and a ctest label.
enable_testing()
foreach(group main_tests core_tests stepper_tests soak_tests)
  add_custom_target(${group})
endforeach()

# Adds the program test_NAME, built from the remaining arguments, and the test NAME.
function(add_core_test name group)
  add_executable(test_${name} EXCLUDE_FROM_ALL ${ARGN})
  add_dependencies(${group} test_${name})
  target_include_directories(test_${name} PRIVATE spec/csrc)
  target_link_libraries(test_${name} PRIVATE plasmid_core)
  set_target_properties(test_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/spec)
  # These spend their time in the core and the kernel, so optimizing their own code costs more than it saves.
  if(group MATCHES "main|core")
    target_compile_options(test_${name} PRIVATE -O0)
  endif()
  add_test(NAME ${name} COMMAND test_${name})
  # The timeout turns a hang into a failure with a name. A test that does not apply to this build says so first, and exits.
  set_tests_properties(${name} PROPERTIES LABELS ${group} TIMEOUT 600 SKIP_REGULAR_EXPRESSION "^skipped")
endfunction()

# `bun run verify` runs these, so they must be quick and need little shared memory.
set(main heap_agrees_with_a_naive_model heap_check_finds_every_corrupted_word heap_edges_hold entry_bounds_hold
    expired_objects_go_first killed_processes_harm_no_other rebuild_gives_the_same_store a_stopped_process_blocks_no_other
    a_write_through_a_view_stays_private a_draft_view_keeps_its_bytes a_trimmed_page_loses_no_data spilled_objects_are_restored
    open_and_destroy_agree updates_are_atomic_and_take_turns promised_objects_arrive_in_their_slot
    a_channel_moves_whole_or_not_at_all checksums_are_equal_on_every_processor)
# These single-step a process with ptrace.
set(stepped death_at_every_instruction_is_recovered death_at_every_instruction_of_spilling_is_recovered
    lock_free_calls_survive_any_interruption truncation_under_the_lock_ends_the_call a_lane_excludes_the_lock
    a_batch_is_seen_whole_or_not_at_all a_takeover_admits_one_release)
set(no_housekeeping -Wl,--wrap=pm_housekeeping_when_due -Wl,--wrap=pm_io_thread_compact) # see spec/csrc/stepper.h
set(no_delays ENVIRONMENT LD_PRELOAD=) # scripts/test/thread-delays.c would add instructions at random
foreach(source IN LISTS test_sources)
  get_filename_component(name ${source} NAME_WE)
  if(name IN_LIST stepped)
    add_core_test(${name} stepper_tests ${source})
    set_tests_properties(${name} PROPERTIES ${no_delays})
    target_link_options(test_${name} PRIVATE ${no_housekeeping})
  elseif(name IN_LIST main)
    add_core_test(${name} main_tests ${source})
  else()
    add_core_test(${name} core_tests ${source})
  endif()
endforeach()
# ctest starts the most expensive tests first.
set_tests_properties(death_at_every_instruction_is_recovered PROPERTIES COST 600 TIMEOUT 1200)
set_tests_properties(death_at_every_instruction_of_spilling_is_recovered PROPERTIES COST 300 TIMEOUT 1200)
set_tests_properties(one_flipped_bit_does_no_harm a_flipped_bit_in_an_open_store_does_no_harm PROPERTIES COST 20)

# Calls into which tests inject failures: see spec/csrc/injector.h.
set(injected open openat fcntl ftruncate fallocate mmap fstat fstatvfs fchmod mkdir linkat rename flock pread pwrite pwritev pm_random
    socket bind setsockopt pthread_create malloc calloc aligned_alloc)
list(TRANSFORM injected PREPEND "-Wl,--wrap=")
target_link_options(test_any_system_call_may_fail PRIVATE ${injected})
target_link_options(test_any_call_to_the_disk_may_fail PRIVATE ${injected})
target_link_options(test_a_get_without_a_free_mapping_is_a_copy PRIVATE ${injected})
target_link_options(test_an_interrupted_reservation_continues PRIVATE -Wl,--wrap=fallocate)
target_link_options(test_free_pages_return_to_the_system PRIVATE -Wl,--wrap=fallocate -Wl,--wrap=pm_file_space)
target_link_options(test_huge_pages_are_optional PRIVATE -Wl,--wrap=madvise -Wl,--wrap=pm_file_read_text -Wl,--wrap=pm_memory_faults_huge
                    -Wl,--wrap=pm_huge_page_allocate -Wl,--wrap=clock_gettime)
target_link_options(test_stray_pages_return_to_the_system PRIVATE -Wl,--wrap=fallocate)
target_link_options(test_a_store_may_have_terabytes PRIVATE -Wl,--wrap=pm_file_reserve -Wl,--wrap=pm_bulk_reserve -Wl,--wrap=pm_file_space)
target_link_options(test_a_structure_on_its_way_to_disk_may_change PRIVATE -Wl,--wrap=pwrite)
target_link_options(test_the_io_thread_restores_objects PRIVATE -Wl,--wrap=pm_file_open)
target_link_options(test_an_awaited_object_is_not_evicted PRIVATE -Wl,--wrap=pm_wait_register)
# This one loads the library at run time, as Bun does.
add_dependencies(test_fault_handler_allocates_nothing plasmid)
target_compile_definitions(test_fault_handler_allocates_nothing PRIVATE PLASMID_LIBRARY="$<TARGET_FILE:plasmid>")
target_link_libraries(test_fault_handler_allocates_nothing PRIVATE ${CMAKE_DL_LIBS})
# Makes each fuzzer case reproducible from its seed.
target_link_options(test_fuzz_segments PRIVATE -Wl,--wrap=pm_random)

target_link_options(test_the_lock_is_taken_in_turn PRIVATE -Wl,--wrap=pm_futex_wait -Wl,--wrap=pm_thread_cpu_ns)
target_link_options(test_waiters_share_the_scan_for_deaths PRIVATE -Wl,--wrap=clock_gettime -Wl,--wrap=pm_bytelock_held)
target_link_options(test_a_repair_times_out_no_waiter PRIVATE -Wl,--wrap=clock_gettime -Wl,--wrap=pm_lock_queue_sleep -Wl,--wrap=pm_progress_step)
target_link_options(test_a_clean_store_opens_without_a_check PRIVATE -Wl,--wrap=pm_repair_file -Wl,--wrap=pm_holder_clear
                    -Wl,--wrap=pm_lock_release -Wl,--wrap=pm_boot_id)
target_link_options(test_polls_of_waiters_probe_no_owners PRIVATE -Wl,--wrap=pm_bytelock_held)
target_link_options(test_long_calls_give_way PRIVATE -Wl,--wrap=pm_relock)
target_link_options(test_any_wait_for_the_lock_may_time_out PRIVATE -Wl,--wrap=pm_relock -Wl,--wrap=pm_relock_within
                    -Wl,--wrap=pm_relock_briefly -Wl,--wrap=pm_lock_queue_sleep -Wl,--wrap=clock_gettime)
target_link_options(test_a_batch_is_seen_whole_or_not_at_all PRIVATE -Wl,--wrap=pm_relock -Wl,--wrap=pm_relock_within)
target_link_options(test_a_takeover_admits_one_release PRIVATE -Wl,--wrap=pm_file_begin_exclusive -Wl,--wrap=pm_attach)
target_link_options(test_eviction_takes_only_what_it_needs PRIVATE -Wl,--wrap=pm_relock -Wl,--wrap=pm_means_of)

# It counts the steps of each critical section.
target_link_options(test_many_refs_leave_the_lock_free PRIVATE -Wl,--wrap=pm_handle_add -Wl,--wrap=pm_handle_drop -Wl,--wrap=pm_lock_release
                    -Wl,--wrap=sched_yield)

# It converts stores that the first release wrote, and dies at each call that changes a file.
foreach(name death_while_converting_is_recovered pages_may_be_large)
  target_compile_definitions(test_${name} PRIVATE KEPT="${PROJECT_SOURCE_DIR}/spec/compat/released")
endforeach()
target_link_options(test_death_while_converting_is_recovered PRIVATE -Wl,--wrap=pwrite -Wl,--wrap=ftruncate -Wl,--wrap=fallocate)

# Repeats some tests with simulated 64 KiB pages: see spec/csrc/large_pages.h.
set(paged getpagesize mmap munmap mprotect madvise)
list(TRANSFORM paged PREPEND "-Wl,--wrap=")
target_link_options(test_pages_may_be_large PRIVATE ${paged})
foreach(name a_write_through_a_view_stays_private a_draft_view_keeps_its_bytes)
  add_core_test(${name}_64k core_tests spec/csrc/segment/views/${name}.c)
  target_compile_options(test_${name}_64k PRIVATE -include ${PROJECT_SOURCE_DIR}/spec/csrc/large_pages.h)
  target_link_options(test_${name}_64k PRIVATE ${paged})
endforeach()

# Runs for PLASMID_SOAK_SECONDS, 10 by default.
add_core_test(a_long_life_leaks_nothing soak_tests spec/soak/a_long_life_leaks_nothing.c)
set_tests_properties(a_long_life_leaks_nothing PROPERTIES TIMEOUT 900)

# Benchmarks and single-stepping use the release build, because that is what ships.
if(CMAKE_BUILD_TYPE STREQUAL "Release")
  # The stepper must fail on a core with two steps in the wrong order. This copy of create.c, the only user of PM_ORDERED, takes the place of
  # the one in the archive.
  add_executable(test_planted_bug EXCLUDE_FROM_ALL csrc/object/lifecycle/create.c spec/csrc/recovery/death_at_every_instruction_is_recovered.c)
  add_dependencies(stepper_tests test_planted_bug)
  target_compile_definitions(test_planted_bug PRIVATE PLASMID_PLANTED_BUG=1)
  target_include_directories(test_planted_bug PRIVATE spec/csrc)
  target_link_libraries(test_planted_bug PRIVATE plasmid_core)
  target_link_options(test_planted_bug PRIVATE ${no_housekeeping})
  set_target_properties(test_planted_bug PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/spec)
  add_test(NAME a_planted_bug_is_found COMMAND test_planted_bug "seal")
  set_tests_properties(a_planted_bug_is_found PROPERTIES LABELS stepper_tests WILL_FAIL TRUE TIMEOUT 300 ${no_delays})

  # The programs and libraries that `bun perf` needs.
  add_custom_target(perf_tools)
  add_dependencies(perf_tools perf_limits perf_counting)
  foreach(source IN LISTS perf_sources)
    get_filename_component(name ${source} NAME_WE)
    add_executable(perf_${name} EXCLUDE_FROM_ALL ${source})
    add_dependencies(perf_tools perf_${name})
    target_link_libraries(perf_${name} PRIVATE plasmid_core m)
    set_target_properties(perf_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/perf)
  endforeach()
  # A deliberately slowed core that `bun perf self-test` must detect. Built on demand, from the library's other objects.
  add_library(plasmid_slowed SHARED EXCLUDE_FROM_ALL csrc/api/read/read.c perf/native/slowed.c
              $<FILTER:$<TARGET_OBJECTS:plasmid_core>,EXCLUDE,/api/read/read[.]c>)
  target_compile_definitions(plasmid_slowed PRIVATE plasmid_peek=plasmid_peek_unslowed)
  target_include_directories(plasmid_slowed PRIVATE csrc csrc/include)
  target_link_libraries(plasmid_slowed PRIVATE Threads::Threads)
  set_target_properties(plasmid_slowed PROPERTIES C_VISIBILITY_PRESET hidden
                        LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/perf)
  # Hardware baselines that benchmark results are compared with, called through FFI.
  add_library(perf_limits SHARED EXCLUDE_FROM_ALL perf/native/limits.c perf/native/barrier.c perf/native/ping_pong.c)
  target_link_libraries(perf_limits PRIVATE Threads::Threads)
  # Marks the region for Callgrind to count, and can keep the core's threads out of it.
  add_library(perf_counting SHARED EXCLUDE_FROM_ALL perf/native/counting.c perf/native/no_core_threads.c)
  target_link_libraries(perf_counting PRIVATE ${CMAKE_DL_LIBS})
  set_target_properties(perf_limits perf_counting PROPERTIES C_VISIBILITY_PRESET hidden
                        LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/perf)
endif()
