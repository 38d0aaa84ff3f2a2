/*
 * Show the library another machine: its number of cores, and the files that
 * describe its cgroups. The real ones are hidden.
 */
#ifndef TESTS_CORES_MACHINE_H
#define TESTS_CORES_MACHINE_H

void machine_set_cores(unsigned n);

/* Add a file. Both strings must outlive the test. */
void machine_add_file(const char *path, const char *text);

#endif
