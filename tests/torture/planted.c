/*
 * A program with planted faults, which the sweep must find; see check.py. Each
 * function is right until its allocation fails. The commands and the output are
 * those of client.c.
 */
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OK "ok step"
#define NO_MEMORY "error step 8 out of memory"

static bool
allocate(void)
{
    void *block = malloc(1);
    bool done = block != NULL;

    free(block);
    return done;
}

static const char *
behaves(void)
{
    return allocate() ? OK : NO_MEMORY;
}

static const char *
crashes(void)
{
    if (!allocate()) {
        abort();
    }
    return OK;
}

static const char *
miscounts(void)
{
    return allocate() ? OK : "wrong step";
}

static const char *
blames(void)
{
    return allocate() ? OK : "error step 3 invalid request";
}

static const char *
gives_up(void)
{
    static bool broken;

    broken = broken || !allocate();
    return broken ? NO_MEMORY : OK;
}

static const char *
sleeps(void)
{
    if (!allocate()) {
        pause();
    }
    return OK;
}

static const char *
loses_descriptor(void)
{
    int fd = open("/dev/null", O_RDONLY);

    if (!allocate()) {
        return NO_MEMORY;
    }
    close(fd);
    return OK;
}

static const char *
loses_memory(void)
{
    void *block = malloc(100);

    if (!allocate()) {
        return NO_MEMORY;
    }
    free(block);
    return OK;
}

int
main(void)
{
    static const char *(*const steps[])(void) = {
        behaves,  crashes, miscounts,        blames,
        gives_up, sleeps,  loses_descriptor, loses_memory};
    char command;

    setvbuf(stdout, NULL, _IONBF, 0);
    while (read(STDIN_FILENO, &command, 1) == 1) {
        for (size_t i = 0; command == 'c' && i < sizeof(steps) / sizeof(*steps);
             i++) {
            puts(steps[i]());
        }
        puts("end");
    }
    return 0;
}
