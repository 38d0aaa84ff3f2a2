# shellcheck shell=sh
# Keeps the logs and stacks of a script that fails; see tests/failures.md. A script below tests/
# sources this before it changes its folder.

# Demos and lessons are shipped without the tests, so they get the program from this variable.
if [ -d "${TEST_EVIDENCE-}" ]; then
    ON_FAILURE=$(realpath "$0")
    export ON_FAILURE="${ON_FAILURE%/tests/*}/tests/runner/evidence.py"
fi

# Call this first in the EXIT trap, while the servers still run: keep_evidence EXIT_CODE FOLDER...
# It also prints sanitizers' reports in the logs, for which the runner fails the suite.
keep_evidence() {
    evidence_code=$1
    shift
    case ${VARIANT-} in asan | tsan)
        ! grep -rsE -A 40 --include='*.log' '(ERROR|WARNING): [A-Za-z]*Sanitizer|: runtime error: ' \
            "$@" >&2 || evidence_code=1
        ;;
    esac
    [ "$evidence_code" -eq 0 ] || "${ON_FAILURE:-:}" --name "${0##*/}" "$@" || true
}
