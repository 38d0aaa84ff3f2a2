/*
 * Simulates a suspension of the machine: every clock but the monotonic one jumps.
 * The suite must be linked with --wrap=clock_gettime.
 */
#ifndef TESTS_SUPPORT_SUSPENSION_H
#define TESTS_SUPPORT_SUSPENSION_H

void suspend_for_s(int seconds);

#endif
