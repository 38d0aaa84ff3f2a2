#!/bin/sh
# Check that a reader finds the answer to a question by searching for its own words.
#   sh tests/lint/questions.sh
# A page is a result if one of its sections has all the words of the question, and the page's
# title, that section's heading or a bold phrase in it has at least one. The answer must be
# among at most five results.
set -eu
cd "$(dirname "$0")/../.."

pages=$(find . \( -path ./build -o -name .git \) -prune -o -name '*.md' -print | sed 's|^\./||')

# search QUESTION: print the results. A word also finds longer ones: "limit" finds "limiting".
search() {
    # shellcheck disable=SC2086 # several words
    awk -v question="$1" '
        function words(text) {
            text = tolower(text)
            gsub(/\]\([^)]*\)/, "", text)
            gsub(/[^a-z0-9]+/, " ", text)
            return " " text
        }
        function end_section(    i, all, one) {
            all = 1
            for (i = 1; i <= n; i++) {
                all = all && index(title body, " " wanted[i])
                one = one || index(title marked, " " wanted[i])
            }
            if (all && one && !found[page]++) print page
            body = marked = ""
        }
        BEGIN {
            common = " a an can do does for from have how i in instead is it my of or should the to" \
                " use what with work "
            for (i = split(words(question), each, " "); i > 0; i--)
                if (!index(common, " " each[i] " ")) wanted[++n] = each[i]
        }
        FNR == 1 { end_section(); page = FILENAME; title = words($0); code = 0 }
        /^```/ { code = !code }
        /^#/ && !code { end_section(); marked = words($0) }
        match($0, /\*\*[^*]+\*\*/) { marked = marked words(substr($0, RSTART, RLENGTH)) }
        { body = body words($0) }
        END { end_section() }' $pages
}

bad=0
while read -r page question; do
    results=$(search "$question")
    if ! echo "$results" | grep -qxF "$page"; then
        echo "questions: '$question' does not lead to $page" >&2
        bad=1
    elif [ "$(echo "$results" | wc -l)" -gt 5 ]; then
        printf "questions: '%s' leads to too many pages:\n%s\n" "$question" "$results" >&2
        bad=1
    fi
done <<'END'
rpcrt/docs/running.md           How do I limit the request rate?
rpcrt/docs/observability.md     Does it work with OpenTelemetry?
rpcrt/docs/running.md           How do I run it in Docker?
rpcrt/docs/running.md           How do I limit the memory of a container?
rpcrt/docs/observability.md     How do I add middleware?
rpcrt/docs/streams.md           Does streaming have backpressure?
rpcrt/docs/addresses.md         Can it do load balancing with failover?
rpcrt/docs/addresses.md         How do I check the connection at startup?
rpcrt/docs/tls.md               How do I use mutual TLS for authentication?
rpcrt/docs/tls.md               How do I revoke a certificate with a CRL?
rpcrt/docs/testing.md           How do I unit test a handler?
rpcrt/docs/schemas.md           How do I find breaking changes?
rpcrt/docs/foreign.md           How do I ship a shared library with a soname?
rpcrt/docs/modules.md           How do I write an nginx module?
rpcrt/docs/choosing.md          How do I migrate from gRPC?
rpcrt/docs/troubleshooting.md   What is "error while loading shared libraries"?
END
[ "$bad" -eq 0 ]
