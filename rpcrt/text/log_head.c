#include "text/log_head.h"

#include <time.h>

const char *
rpcrt__log_level_name(unsigned level)
{
    static const char *const names[] = {"error", "warning", "info"};

    return level < sizeof names / sizeof names[0] ? names[level] : "debug";
}

void
rpcrt__log_head_add(struct rpcrt__logfmt *line, unsigned level)
{
    struct timespec now = {};
    struct tm utc = {};

    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)gmtime_r(&now.tv_sec, &utc);
    rpcrt__logfmt_add(line, "time=%04d-%02d-%02dT%02d:%02d:%02d.%03dZ level=%s",
                      utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday,
                      utc.tm_hour, utc.tm_min, utc.tm_sec,
                      (int)(now.tv_nsec / 1'000'000),
                      rpcrt__log_level_name(level));
}
