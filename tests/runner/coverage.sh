#!/bin/sh
# Run criterion's suites on a build that counts lines, and print the coverage of each folder.
# ONLY and TEST in the environment select suites and tests, as for `make test`.
set -eu
out=${BUILD:-build}/coverage

[ ! -d "$out" ] || find "$out" -name '*.gcda' -delete
suites=${ONLY:-$(WHEN='test check' TEST='*' sh tests/runner/suites.sh commands |
    awk '$1 != "stock-nng" { printf "%s ", $1 }')}
code=0
${MAKE:-make} --no-print-directory VARIANT=coverage ONLY="$suites" test || code=$?

# A daemon that a test kills loses its counts, so the services' figures are lower bounds.
mkdir -p "$out/html"
gcovr -j "$(nproc)" --root . --filter '(rpcrt|codegen|services|clients)/' \
    --gcov-ignore-parse-errors --csv "$out/files.csv" --html-details "$out/html/index.html" "$out/obj"
awk -F, 'NR > 1 {
        folder = $1
        sub(/\/[^\/]*$/, "", folder)
        lines[folder] += $2; run[folder] += $3
        all_lines += $2; all_run += $3
    }
    END {
        format = "%-32s %6d of %6d lines %5.1f %%\n"
        for (folder in lines)
            if (lines[folder])
                printf format, folder, run[folder], lines[folder], 100 * run[folder] / lines[folder] | "sort"
        close("sort")
        printf format, "all", all_run, all_lines, 100 * all_run / all_lines
    }' "$out/files.csv"
echo "Each line is shown in $out/html/index.html"
exit "$code"
