/*
 * A host that doesn't link rpcrt. It takes its steps from the command line:
 *   ask MODULE ADDRESS      load a module, whose call must succeed
 *   refused MODULE ADDRESS  the same, but the call must fail
 *   unload MODULE -         let it free its channel, and unload it
 *   close KIND -            close all descriptors, and open files or timers
 *   flags - -               overwrite the status flags of all descriptors
 *   restore - -             change the anonymous inode's number, as CRIU may
 *   fork - -                take the remaining steps in a child
 * In the end, nothing may have written to its files or set its timers.
 */
#define _GNU_SOURCE /* for AT_EMPTY_PATH */
#include <dlfcn.h>
#include <fcntl.h>
#include <glob.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define N_FDS 64

static bool has_closed;
static _Atomic bool is_restored;

/* Replace libc's function, for the modules too. */
int
fstat(int fd, struct stat *buf)
{
    int result = fstatat(fd, "", buf, AT_EMPTY_PATH);

    if (result == 0 && is_restored && (buf->st_mode & S_IFMT) == 0) {
        buf->st_ino++;
    }
    return result;
}

static void *
load(const char *file)
{
    void *module = dlopen(file, RTLD_NOW | RTLD_NOLOAD);

    if (module != NULL) {
        dlclose(module); /* keep one reference */
    } else if ((module = dlopen(file, RTLD_NOW)) == NULL) {
        fprintf(stderr, "%s\n", dlerror());
        exit(1);
    }
    return module;
}

static int
run(const char *file, const char *name, const char *address)
{
    int (*fn)(const char *address);

    *(void **)&fn = dlsym(load(file), name);
    return fn(address);
}

/* Count the threads that aren't asleep, this one included. */
static unsigned
count_awake(void)
{
    unsigned n = 0;
    glob_t found;

    if (glob("/proc/self/task/*/stat", 0, NULL, &found) != 0) {
        exit(1);
    }
    for (size_t i = 0; i < found.gl_pathc; i++) {
        FILE *file = fopen(found.gl_pathv[i], "r");
        char state = 'R';

        if (file != NULL) {
            (void)!fscanf(file, "%*[^)]) %c", &state);
            fclose(file);
        }
        n += state != 'S';
    }
    globfree(&found);
    return n;
}

static bool
replace_descriptors(const char *kind)
{
    /* Let rpcrt's threads finish the last call. One look could miss a thread that
     * another has just woken. */
    for (unsigned n_quiet = 0; n_quiet < 5; usleep(1000)) {
        n_quiet = count_awake() <= 1 ? n_quiet + 1 : 0;
    }
    for (int fd = 3; fd < N_FDS; fd++) {
        int own = strcmp(kind, "timers") == 0
                      ? timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK)
                      : open("host.file", O_WRONLY | O_CREAT | O_APPEND, 0600);

        if (own < 0 || (own != fd && (dup2(own, fd) < 0 || close(own) != 0))) {
            return false;
        }
    }
    has_closed = true;
    return true;
}

static bool
are_untouched(void)
{
    for (int fd = 3; has_closed && fd < N_FDS; fd++) {
        struct itimerspec left = {.it_value.tv_sec = 0};
        struct stat file;

        (void)timerfd_gettime(fd, &left);
        if (fstat(fd, &file) != 0 || file.st_size != 0 ||
            left.it_value.tv_sec != 0 || left.it_value.tv_nsec != 0) {
            return false;
        }
    }
    return true;
}

static bool
go_on_in_child(void)
{
    pid_t pid = fork();
    int status;

    if (pid > 0) {
        _exit(waitpid(pid, &status, 0) != pid || status != 0);
    }
    return pid == 0;
}

static bool
take_step(const char *verb, const char *object, const char *address)
{
    if (strcmp(verb, "unload") == 0) {
        return run(object, "module_end", NULL) == 0 &&
               dlclose(load(object)) == 0;
    }
    if (strcmp(verb, "close") == 0) {
        return replace_descriptors(object);
    }
    if (strcmp(verb, "flags") == 0) {
        for (int fd = 3; fd < N_FDS; fd++) {
            (void)fcntl(fd, F_SETFL, O_NONBLOCK);
        }
        return true;
    }
    if (strcmp(verb, "restore") == 0) {
        is_restored = true;
        return true;
    }
    if (strcmp(verb, "fork") == 0) {
        return go_on_in_child();
    }
    return (run(object, "module_ask", address) == 0) ==
           (strcmp(verb, "ask") == 0);
}

int
main(int argc, char **argv)
{
    for (int i = 1; i + 2 < argc; i += 3) {
        if (!take_step(argv[i], argv[i + 1], argv[i + 2])) {
            fprintf(stderr, "step %d goes wrong: %s\n", i / 3 + 1, argv[i]);
            return 1;
        }
    }
    return !are_untouched();
}
